import { shellWord } from '../lib/text.ts';
import { writeKubeconfig } from '../local/kubeconfig-file.ts';
import { untilStopped } from './engine-signal.ts';
import { clockTime, counted } from './numbers.ts';
import type { DemoOptions } from './options.ts';
import { type DisplayOptions, displayOf } from './report/display.ts';
import { partsText } from './report/parts.ts';
import { jsonText, writeAsked } from './report/written-file.ts';
import { startEnvironment } from './scaler/environment.ts';
import { play } from './scaler/play.ts';
import { scalerPage, scalerParts } from './scaler/report.ts';
import type { Sample } from './scaler/sample.ts';
import { EVENING, type Scenario } from './scaler/scenario.ts';
import { scalerSummaryOf } from './scaler/summary.ts';
import { type PlayedScenes, playScenes, SCENES } from './scenes/play.ts';
import { sceneParts, sceneProblems, sceneSection } from './scenes/report.ts';
import { SCENE_MINUTES } from './scenes/scene-run.ts';
import { WorkloadFileError } from './workload/problems.ts';

export interface ScalerDemo extends DisplayOptions, Pick<DemoOptions, 'seed' | 'json' | 'report' | 'kubeconfig'> {
  readonly signal: AbortSignal;
  /** Default: an evening and a night, and then the scenes. */
  readonly scenario?: Scenario;
}

/** Plays the scenario, prints its summary, and writes the files that the user asked for. Answers with the exit status. */
export async function scalerDemo(options: ScalerDemo): Promise<0 | 1> {
  const { scenario = EVENING, output, seed, quiet, clock, json, report, kubeconfig } = options;
  const { from, minutes } = scenario;
  const display = displayOf<Sample>({ output, quiet, clock }, (sample) => {
    return [(sample.at - from) / 60_000, minutes, sampleText(sample, scenario)];
  });
  display.step('starting Berth on this machine, and a simulated EKS cluster');
  const environment = await startEnvironment(scenario, seed);
  try {
    if (kubeconfig !== undefined) {
      try {
        writeKubeconfig(kubeconfig, environment.eks.kubernetes.kubeconfig());
      } catch (cause) {
        throw new WorkloadFileError(`--kubeconfig: ${(cause as Error).message}`, { cause });
      }
      display.step(`to watch the cluster: kubectl --kubeconfig ${shellWord(kubeconfig)} get gsn,nodes`);
    }
    display.step(
      `playing ${minutes} minutes with ${scenario.replicas} nodes, and ${scenario.schedule.replicas} in the evening`,
    );
    const facts = await untilStopped(environment.engine, options.signal, (signal) => {
      return play(environment, { scenario, seed, clock, signal, onSample: (sample) => display.progress(sample) });
    });
    display.end();
    await environment.stop();
    const played =
      options.scenario === undefined ? await showScenes(options) : { scenes: [], violations: [], lines: [] };
    const summary = scalerSummaryOf(facts);
    // Each part has columns of its own, because the names of the invariants are long.
    const parts = [...scalerParts(summary), ...sceneParts(played)].map((part) => partsText([part]));
    output.write(`\n${parts.join('\n\n')}\n`);
    const problems = [...summary.problems, ...sceneProblems(played)];
    const exitStatus = problems.length > 0 ? 1 : summary.exitStatus;
    await writeAsked({ output, quiet }, 'summary', json, () =>
      jsonText({ ...summary, scenes: played.scenes, problems, exitStatus }),
    );
    await writeAsked({ output, quiet }, 'report', report, () =>
      scalerPage(summary, facts, played.scenes.map(sceneSection)),
    );
    return exitStatus;
  } finally {
    display.end();
    await environment.stop();
  }
}

function showScenes(options: ScalerDemo): Promise<PlayedScenes> {
  const display = displayOf<number>(options, (minute) => [
    minute,
    SCENE_MINUTES,
    `minute ${minute} of ${SCENE_MINUTES}`,
  ]);
  display.step(`playing ${SCENES.length} scenes at once, each with its own node group`);
  return playScenes(options.signal, display.progress).finally(display.end);
}

function sampleText({ at, target, nodes, servers }: Sample, { timezone }: Scenario): string {
  const { active, pending, draining, held } = nodes;
  const classes = `${active} active, ${pending} pending, ${draining} draining, ${held} held`;
  return `${clockTime(at, timezone)}: target ${target}; ${classes}; ${counted(servers.allocated, 'game')}`;
}
