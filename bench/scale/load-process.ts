import { runLoad } from './loads.ts';

/** Runs the load in the first argument, and sends the parent process lines of progress and then the outcome. */
process.on('disconnect', () => process.exit(1));
const outcome = await runLoad(JSON.parse(process.argv[2] ?? ''), (line) => process.send?.(line));
process.send?.(outcome, () => process.exit(0));
