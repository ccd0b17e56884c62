import { availableParallelism } from 'node:os';
import { connect } from '../lib/client/index.ts';
import { TRACKER_DEFAULTS } from '../lib/settings/settings.ts';
import { usageBetween } from '../local/dynamodb/usage.ts';
import { type Engine, startEngine } from '../local/engine.ts';
import { untilStopped } from './engine-signal.ts';
import { type InvariantFinding, joined } from './invariants/history.ts';
import { counted, whole } from './numbers.ts';
import type { DemoOptions } from './options.ts';
import type { DisplayOptions } from './report/display.ts';
import { partsText } from './report/parts.ts';
import { type ProgressDisplay, progressDisplay } from './report/progress.ts';
import { demoSummaryOf, type RunFacts } from './report/summary.ts';
import { summaryParts } from './report/summary-parts.ts';
import { workloadPage } from './report/workload-page.ts';
import { jsonText, writeAsked } from './report/written-file.ts';
import { auditAtEnd, auditNow } from './run/audit.ts';
import { badNodesSummary, DEMO_TRACKER, loopGuard } from './run/bad-nodes.ts';
import { recording } from './run/recording.ts';
import { replay } from './run/replay.ts';
import type { StepLimits } from './run/schedule.ts';
import { APPLIER, measureUncontended } from './run/uncontended.ts';
import { withoutTracker } from './run/without-tracker.ts';
import { type BadNode, nodeSpecsOf } from './workload/bad-nodes.ts';
import { findUnplaceable } from './workload/unplaceable.ts';
import type { Workload } from './workload/workload.ts';

const POOL = 'demo';
const UNCONTENDED_POOL = 'uncontended';
const UNTRACKED_POOL = 'untracked';

/** Plans after which the comparison without the tracker ends: twice as many as the tracker needs. */
const UNTRACKED_TRIES = 2 * DEMO_TRACKER.threshold;

/** Least number of steps of the simulated time, and most events of one step. More steps cost more, and fewer blur the charts. */
const STEPS = 120;
const EVENTS_PER_STEP = 64;

/** With more tasks the agents only report ends, because each report is a write. */
const REPORT_RUNNING_UP_TO = 1_000;

export interface WorkloadDemo extends DisplayOptions, Omit<DemoOptions, 'badNodes'> {
  readonly workload: Workload;
  /** The nodes of the workload that reject every placement. */
  readonly badNodes: readonly BadNode[];
  /** Ends the run. */
  readonly signal: AbortSignal;
}

/** Replays the workload, prints its summary, and writes the files that the user asked for. Answers with the exit status. */
export async function workloadDemo(options: WorkloadDemo): Promise<number> {
  const { workload, output, quiet, json, report } = options;
  const display = progressDisplay(options);
  display.step('starting Berth on this machine');
  const engine = await startEngine({
    warm: true,
    // The checks at the end need every task, so the reaper would have nothing to do.
    paused: ['TaskReaper'],
    // More processes than free cores would only compile the same code again.
    maxConcurrency: Math.min(4, Math.ceil(availableParallelism() / 2)),
    onProgress: (step) => display.step(step),
    onLog: (line) => line.stream === 'platform' && display.step(`${line.source}: ${line.line}`),
  });
  const cluster = connect({ env: engine.env });
  let facts: RunFacts;
  try {
    const run = { ...options, engine, display, ...recording(cluster) };
    facts = await untilStopped(engine, options.signal, (signal) => factsOf({ ...run, signal }));
  } finally {
    display.end();
    cluster.close();
    await engine.stop();
  }
  const summary = demoSummaryOf(facts);
  output.write(`\n${partsText(summaryParts(summary))}\n`);
  await writeAsked({ output, quiet }, 'summary', json, () => jsonText(summary));
  await writeAsked({ output, quiet }, 'report', report, () => workloadPage(summary, facts.replay, workload));
  return summary.exitStatus;
}

interface Run extends WorkloadDemo, ReturnType<typeof recording> {
  readonly engine: Engine;
  readonly display: ProgressDisplay;
}

async function factsOf(run: Run): Promise<RunFacts> {
  const { workload, badNodes, workers, seed, clock, signal, engine, display, cluster, history } = run;
  const { nodes, tasks } = workload;
  display.step('measuring the applier without contention');
  const uncontended = await measureUncontended({ cluster, pool: UNCONTENDED_POOL, engine, signal });

  display.step(`registering ${whole(nodes.length)} nodes${badNodesText(badNodes.length)}`);
  await cluster.registerPool({ pool: POOL, settings: badNodes.length === 0 ? {} : { tracker: DEMO_TRACKER } });
  await cluster.registerNodes(nodeSpecsOf(nodes, badNodes, POOL));
  signal.throwIfAborted();

  const unplaceable = findUnplaceable(tasks, nodes);
  const never = new Set(unplaceable.map(({ task }) => task));
  const placeable = tasks.filter((task) => !never.has(task));
  display.step(`replaying ${whole(placeable.length)} tasks with ${counted(workers, 'worker')}`);
  const before = engine.meter.read();
  const checks: InvariantFinding[] = [];
  const outcome = await replay({
    cluster,
    pool: POOL,
    tasks: placeable,
    workers,
    seed,
    limits: limitsOf(workload),
    reportRunning: placeable.length <= REPORT_RUNNING_UP_TO,
    reportsApplied: () => engine.eventSources.idle('TaskReporter'),
    clock,
    signal,
    onProgress: (progress) => display.progress(progress),
    onResult: loopGuard(badNodes),
    atHalf: async () => void checks.push(await auditNow(cluster, history, [POOL])),
  });
  await engine.eventSources.idle(APPLIER);
  const usage = usageBetween(before, engine.meter.read())[APPLIER] ?? {};
  display.end();

  const pools = [POOL, UNCONTENDED_POOL];
  const [badNode] = badNodes;
  let bad: RunFacts['badNodes'];
  if (badNode !== undefined) {
    display.step('placing the tasks of one bad node in a pool whose tracker is off');
    const untracked = await withoutTracker({
      cluster,
      pool: UNTRACKED_POOL,
      badNode,
      tries: UNTRACKED_TRIES,
      seed,
      signal,
    });
    const seen = { pool: POOL, plans: history.plans, outcomes: outcome.plans };
    bad = await badNodesSummary(cluster, badNodes, seen, untracked);
    pools.push(UNTRACKED_POOL);
  }

  display.step('checking the invariants over the history and the tables');
  const findings = await auditAtEnd(cluster, history, pools);
  return {
    workload,
    workers,
    seed,
    unplaceable,
    replay: outcome,
    usage,
    uncontended,
    badNodes: bad,
    findings: { ...findings, 1: joined([...checks, findings[1]]) },
  };
}

/** Says how the demo has lowered the threshold so that bad nodes show. */
function badNodesText(count: number): string {
  if (count === 0) return '';
  const { threshold, windowSeconds } = DEMO_TRACKER;
  const usual = `usually ${TRACKER_DEFAULTS.threshold} in ${TRACKER_DEFAULTS.windowSeconds} s`;
  return `, ${whole(count)} of them bad: here ${threshold} rejections in ${windowSeconds} s make a node ineligible, ${usual}`;
}

function limitsOf({ tasks }: Workload): StepLimits {
  const first = tasks[0]?.arrival ?? 0;
  const last = tasks.reduce((latest, { end }) => Math.max(latest, end), first);
  return { events: EVENTS_PER_STEP, seconds: (last - first) / STEPS };
}
