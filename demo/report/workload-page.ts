import { countBy, duration, figure, largest, percent, simulatedTime, sumOf, whole } from '../numbers.ts';
import { type BadNodesSummary, isTakenOut } from '../run/bad-nodes.ts';
import type { Allocation, Replay, ReplayedPlan } from '../run/replay.ts';
import { WHOLE_GPU, type Workload } from '../workload/workload.ts';
import { type Chart, type Colour, chart, timeStep } from './chart.ts';
import type { Html } from './html.ts';
import { page, section, type Tile } from './page.ts';
import type { Summary } from './summary.ts';
import { summaryParts } from './summary-parts.ts';

/** The report of a replay: charts, and every number of the summary. */
export function workloadPage(summary: Summary, replay: Replay, { nodes }: Workload): string {
  const { workload, tasks, plans, invariants, badNodes } = summary;
  const { seconds, simulatedSeconds, placementsPerSecond, plansPerSecond } = summary.replay;
  const workers = workload.workers === 1 ? 'One scheduler worker' : `${workload.workers} scheduler workers`;
  const broken = sumOf(invariants, (one) => one.broken);
  const busy = busyPart(replay.allocations);
  const size = `${whole(workload.tasks)} tasks on ${whole(workload.nodes)} nodes`;
  const bad = badNodes && badNodesTile(badNodes);
  return page({
    title: bad ? `${bad[0]} ${bad[1]}, among ${size}` : size,
    lead: `${workers} on stale views, one plan applier: ${figure(simulatedSeconds / DAY)} days of ${workload.source}, replayed in ${duration(seconds)} on one machine. Its CPU limits the speed, since it also simulates DynamoDB, SQS and Lambda.`,
    tiles: [
      ...(bad ? [bad] : []),
      [whole(tasks.placed), 'tasks placed', `${whole(tasks.waited)} waited for capacity`],
      [whole(sumOf(tasks.neverPlaceable, (some) => some.tasks)), 'never placeable', 'fit no empty node'],
      [whole(sumOf(Object.values(plans), (count) => count)), 'plans', `${whole(plans.applied)} applied in full`],
      [figure(placementsPerSecond), 'placements a second', `${figure(plansPerSecond)} plans a second`],
      [
        whole(broken),
        'broken invariants',
        `of ${whole(sumOf(invariants, (one) => one.checked))} facts checked`,
        broken === 0 ? 'good' : 'bad',
      ],
    ],
    sections: [
      ...(badNodes === undefined ? [] : [badNodesSection(badNodes, seconds)]),
      section('Allocation', 'Part of the cluster that running tasks hold.', allocationChart(busy, nodes)),
      section(
        'Tasks',
        'Running tasks, and tasks that wait because there is currently no capacity for them.',
        tasksChart(busy, 'running', 'blue'),
        tasksChart(busy, 'waiting', 'yellow'),
      ),
      section('Plans', 'Plans of all workers by their status.', plansChart(replay)),
      section(
        'Rejections',
        `Nodes whose part of a plan was rejected, because another worker was faster${badNodes === undefined ? '' : ' or because they are bad'}. The worker reads the pool again and plans again.`,
        rejectionsChart(replay),
      ),
    ],
    parts: summaryParts(summary),
  });
}

const DAY = 86_400;

type BusyPart = ReturnType<typeof busyPart>;

/** The charts leave out a start with at most this part of the tasks and more than this part of the time. */
const QUIET_TASKS = 0.02;
const QUIET_TIME = 0.25;

/** The allocations without a long quiet start, and a note about it: a trace may begin months before its load does. */
function busyPart(allocations: readonly Allocation[]) {
  const [first, last] = [allocations[0], allocations.at(-1)];
  const start = allocations.findIndex(({ placed }) => placed > (last?.placed ?? 0) * QUIET_TASKS);
  const quiet = (allocations[start]?.at ?? 0) - (first?.at ?? 0);
  if (quiet <= ((last?.at ?? 0) - (first?.at ?? 0)) * QUIET_TIME) return { allocations, note: '' };
  const tasks = whole(allocations[start - 1]?.placed ?? 0);
  const note = `; the ${figure(quiet / DAY)} days before, with ${tasks} tasks in them, are left out`;
  return { allocations: allocations.slice(start), note };
}

function simulatedAxis({ allocations, note }: BusyPart): Chart['x'] {
  const [first, last] = [allocations[0]?.at ?? 0, allocations.at(-1)?.at ?? 0];
  const label = `simulated time since the start of the trace${note}`;
  return { label, domain: [first, last], step: timeStep(last - first, 8), text: simulatedTime };
}

function allocationChart(busy: BusyPart, nodes: Workload['nodes']): Html {
  const cpu = sumOf(nodes, (node) => node.cpuMilli);
  const memory = sumOf(nodes, (node) => node.memoryMib);
  const gpus = sumOf(nodes, (node) => node.gpus);
  const resources = [
    { name: 'cpu', colour: 'blue', key: 'cpuMilli', all: cpu, size: `${whole(cpu / 1000)} cores` },
    { name: 'memory', colour: 'green', key: 'memoryMib', all: memory, size: `${whole(memory / 1024)} GiB` },
    { name: 'GPU', colour: 'orange', key: 'gpuMilli', all: gpus * WHOLE_GPU, size: `${whole(gpus)} GPUs` },
  ] as const;
  return chart({
    title: 'Allocated part of the cluster over simulated time',
    at: busy.allocations.map(({ at }) => at),
    x: simulatedAxis(busy),
    y: { label: 'allocated part', text: percent },
    lines: resources.map(({ name, colour, key, all, size }) => {
      const values = busy.allocations.map((allocation) => (all === 0 ? 0 : allocation[key] / all));
      return { name, colour, values, note: `peak ${percent(largest(values))} of ${size}` };
    }),
  });
}

function tasksChart(busy: BusyPart, name: 'running' | 'waiting', colour: Colour): Html {
  const values = busy.allocations.map((allocation) => allocation[name]);
  return chart({
    title: `Tasks over simulated time: ${name}`,
    at: busy.allocations.map(({ at }) => at),
    x: simulatedAxis(busy),
    y: { label: 'tasks', text: whole },
    areas: [{ name, colour, values, note: `at most ${whole(largest(values))} at once` }],
  });
}

function plansChart(replay: Replay): Html {
  const kinds = { applied: 'blue', partial: 'yellow', rejected: 'red' } as const;
  return ratesChart('plans a second', replay, { kinds, kindsOf: ({ result }) => [result.status] });
}

/** Codes that have a colour of their own. The others are drawn as one. */
const CODE_COLOURS = ['purple', 'orange', 'green', 'pink'] as const;

/** Rejected nodes by code; the codes of a node's GPUs count as one. */
function rejectionsChart(replay: Replay): Html {
  const codesOf = ({ result }: ReplayedPlan) => result.rejectedNodes.map(({ code }) => code.replace(/\/\d+$/, ''));
  const codes = countBy(replay.plans.flatMap(codesOf)).map(([code]) => code);
  const kinds: Record<string, Colour> = {};
  for (const [nth, code] of codes.entries()) kinds[CODE_COLOURS[nth] ? code : 'others'] = CODE_COLOURS[nth] ?? 'grey';
  const kindsOf = (outcome: ReplayedPlan) => codesOf(outcome).map((code) => (code in kinds ? code : 'others'));
  return ratesChart('rejected nodes a second', replay, { kinds, kindsOf });
}

interface Kinds {
  readonly kinds: Readonly<Record<string, Colour>>;
  /** The kinds that a plan's outcome counts for. */
  readonly kindsOf: (outcome: ReplayedPlan) => readonly string[];
}

/** Most spans that the time of the replay is cut into. Each span has one value. */
const SPANS = 80;

function ratesChart(label: string, { plans, elapsedMs }: Replay, { kinds, kindsOf }: Kinds): Html {
  const seconds = Math.max(1, elapsedMs / 1000);
  const width = timeStep(seconds, SPANS);
  const at = Array.from({ length: Math.ceil(seconds / width) }, (_, span) => span * width);
  const found = plans.flatMap((outcome) => {
    const span = Math.min(at.length - 1, Math.floor(outcome.afterMs / 1000 / width));
    return kindsOf(outcome).map((kind) => ({ kind, span }));
  });
  return chart({
    title: `${label} over the time of the replay`,
    at,
    x: replayAxis(at.length * width),
    y: { label, text: figure },
    areas: Object.entries(kinds).map(([name, colour]) => {
      const own = found.filter(({ kind }) => kind === name);
      const values = at.map((_, span) => own.filter((one) => one.span === span).length / width);
      return { name, colour, values, note: whole(own.length) };
    }),
  });
}

function replayAxis(seconds: number): Chart['x'] {
  return { label: 'time since the replay began', domain: [0, seconds], step: timeStep(seconds, 12), text: duration };
}

function badNodesTile({ nodes, tracker }: BadNodesSummary): Tile {
  const out = nodes.filter(isTakenOut).length;
  const note = `each after ${whole(tracker.threshold)} rejections`;
  return [`${out} of ${nodes.length}`, 'bad nodes made ineligible', note, out === nodes.length ? 'good' : 'bad'];
}

const NODE_COLOURS = ['purple', 'orange', 'green', 'pink', 'blue'] as const;

/** Rejections of each bad node over the time of the replay, up to the threshold. */
function badNodesSection({ nodes, tracker }: BadNodesSummary, seconds: number): Html {
  const { threshold, windowSeconds } = tracker;
  const at = [...new Set([0, ...nodes.flatMap((node) => node.rejectedAfterSeconds), seconds])].sort((a, b) => a - b);
  const drawing = chart({
    title: 'Rejections of each bad node over the time of the replay',
    at,
    x: replayAxis(largest([1, seconds])),
    y: { label: 'rejections so far', text: whole },
    lines: nodes.map(({ nodeId, rejections, rejectedAfterSeconds, marked }, nth) => {
      // The line ends where the node became ineligible: all lines would go on at the threshold, one over the other.
      const shown = marked === null ? at : at.filter((time) => time <= marked.afterSeconds);
      const outcome = marked === null ? 'still eligible' : `ineligible after ${figure(marked.afterSeconds)} s`;
      return {
        name: nodeId,
        colour: NODE_COLOURS[nth % NODE_COLOURS.length] ?? 'ink',
        dashed: nth >= NODE_COLOURS.length,
        values: shown.map((time) => rejectedAfterSeconds.filter((one) => one <= time).length),
        note: `${whole(rejections)} rejections, ${outcome}`,
      };
    }),
    limit: { value: threshold, text: `threshold ${threshold}` },
    events: nodes.flatMap(({ nodeId, marked }) =>
      marked === null ? [] : [{ at: marked.afterSeconds, text: `${nodeId} becomes ineligible` }],
    ),
  });
  const text = `Nodes that look best to some tasks, but for which every plan is rejected. The commit that counts ${threshold} rejections in ${windowSeconds} s makes the node ineligible, and the workers choose another one.`;
  return section('Bad nodes', text, drawing);
}
