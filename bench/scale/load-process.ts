import { runLoad } from './loads.ts';

/** Runs the load in the first argument, and sends its outcome to the parent process. */
process.on('disconnect', () => process.exit(1));
const outcome = await runLoad(JSON.parse(process.argv[2] ?? ''));
process.send?.(outcome, () => process.exit(0));
