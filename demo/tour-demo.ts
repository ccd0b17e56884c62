import { once } from 'node:events';
import { connect } from '../lib/client/index.ts';
import { PITCH } from '../lib/installation/pitch.ts';
import { printable } from '../lib/schema.ts';
import { type EngineOptions, startEngine } from '../local/engine.ts';
import { untilStopped } from './engine-signal.ts';
import { counted } from './numbers.ts';
import type { Chapter, EngineStage, PlayedChapter } from './tour/chapter.ts';
import { CRASHING_TASK } from './tour/crashing-task.ts';
import { OFFICE_NIGHT } from './tour/office-night.ts';
import { RACING_WORKERS } from './tour/racing-workers.ts';
import { REJECTING_NODE } from './tour/rejecting-node.ts';
import { SCHEDULED_GROUP } from './tour/scheduled-group.ts';

const GROUP_CHAPTERS: readonly Chapter<EngineStage>[] = [OFFICE_NIGHT, SCHEDULED_GROUP];
const POOL_CHAPTERS: readonly Chapter[] = [RACING_WORKERS, REJECTING_NODE, CRASHING_TASK];

/** One fault can break an invariant for every task, so a chapter lists only its first problems. */
const LISTED_PROBLEMS = 5;

export interface TourDemo extends Pick<EngineOptions, 'assembly'> {
  /** How the user runs the command `berth`. */
  readonly command: string;
  readonly print: (line: string) => void;
  readonly signal: AbortSignal;
}

/** Shows Berth's three jobs in five chapters. Answers the exit status. */
export async function tourDemo(options: TourDemo): Promise<0 | 1> {
  const { command, print } = options;
  print(PITCH);
  print('If you write your own scheduler, it can also check each placement, so that no machine is overbooked.');
  print("This demo runs Berth's Lambda functions on this machine, with simulated nodes and no AWS account.");
  const stage = stageOf(options);
  const played: PlayedChapter[] = [];
  for (const chapter of GROUP_CHAPTERS) played.push(await tellChapter(chapter, played.length + 1, stage, print));
  played.push(...(await tellPoolChapters(stage, played.length + 1, print)));
  const failed = played.filter(({ problems }) => problems.length > 0).length;
  if (failed > 0) {
    print(`\nThe demo failed in ${counted(failed, 'chapter')}. See the lines that begin with FAILED.`);
    return 1;
  }
  print(
    '\nBerth did its work in every chapter. Next, start Berth with a simulated cluster, and scale a node group yourself:',
  );
  print(`\n   ${command} up --write-env berth.env --kubeconfig kubeconfig.yaml --no-agones`);
  return 0;
}

/** The stage's signal also aborts when a function fails. */
function stageOf({ assembly, print, signal }: TourDemo): EngineStage {
  const failed = new AbortController();
  return {
    assembly,
    signal: AbortSignal.any([signal, failed.signal]),
    onLog: ({ stream, source, line, requestId }) => {
      if (stream !== 'platform') return;
      // With a request, the line is the error of an invocation, whose retries would take minutes.
      if (requestId === undefined) print(`   ${source}: ${printable(line)}`);
      else failed.abort(new Error(`the function ${source} failed: ${printable(line)}`));
    },
  };
}

async function tellPoolChapters(
  { signal: stopped, ...options }: EngineStage,
  firstNumber: number,
  print: TourDemo['print'],
): Promise<PlayedChapter[]> {
  // More processes would only compile the same code again.
  const engine = await startEngine({ ...options, maxConcurrency: 1 });
  const berth = connect({ env: engine.env });
  try {
    return await untilStopped(engine, stopped, async (signal) => {
      const aborted = once(signal, 'abort').then((): Promise<never> => Promise.reject(signal.reason));
      const played: PlayedChapter[] = [];
      for (const chapter of POOL_CHAPTERS) {
        signal.throwIfAborted();
        const told = tellChapter(chapter, firstNumber + played.length, { engine, berth, signal }, print);
        played.push(await Promise.race([told, aborted]));
      }
      return played;
    });
  } finally {
    berth.close();
    await engine.stop();
  }
}

async function tellChapter<Stage>(
  { title, setting, play }: Chapter<Stage>,
  number: number,
  stage: Stage,
  print: TourDemo['print'],
): Promise<PlayedChapter> {
  print(`\n${number}. ${title}`);
  for (const line of setting) print(`   ${line}`);
  const played = await play(stage);
  for (const line of played.lines) print(`   > ${line}`);
  for (const problem of played.problems.slice(0, LISTED_PROBLEMS)) print(`   FAILED: ${problem}`);
  const unlisted = played.problems.length - LISTED_PROBLEMS;
  if (unlisted > 0) print(`   FAILED: ${counted(unlisted, 'more check')}`);
  return played;
}
