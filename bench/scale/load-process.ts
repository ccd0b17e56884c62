import { runLoad } from './loads.ts';
import { runReads } from './reads.ts';

/** Runs the load in the first argument, and sends the parent process lines of progress and then the outcome. */
process.on('disconnect', () => process.exit(1));
const load = JSON.parse(process.argv[2] ?? '');
const outcome = await ('work' in load ? runLoad : runReads)(load, (line) => process.send?.(line));
process.send?.(outcome, () => process.exit(0));
