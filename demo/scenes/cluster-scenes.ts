import type { Scene, Stage } from './scene.ts';

/** The pool of Berth in which a scene registers its nodes. */
export const TASK_POOL = 'scenes';

const eveningAt = (cron: string) => ({
  schedules: [{ name: 'evening', timezone: 'Europe/Berlin', cron, durationMinutes: 300, replicas: 5 }],
});

const taskOn = ({ machines }: Stage) => ({
  taskId: 'build',
  serviceId: 'builds',
  slot: 1,
  nodeId: machines[0]?.node ?? '',
});

/** The scenes in which something happens inside the cluster. */
export const CLUSTER_SCENES: readonly Scene[] = [
  {
    id: 'cron',
    title: 'A bad cron is saved on Friday',
    spec: eveningAt('15 18 * * FRI'),
    incidents: [
      [5, 'somebody saves the cron 15 18 * * 5-1', ({ edit }) => edit(eveningAt('15 18 * * 5-1'))],
      [30, 'the cron is corrected', ({ edit }) => edit(eveningAt('15 18 * * FRI-SAT'))],
    ],
    onCall: [5, /spec\.schedules\[0\]\.cron/],
    claims: ({ at, raised }) => ({
      'the next tick raises the metric of the alarm InvalidObject': raised('scaler.invalid')[0] === 5,
      'the node group grows at 18:15 using its last valid spec': at(14).nodes.active === 3 && at(18).nodes.active === 5,
    }),
  },
  {
    id: 'kubelet',
    title: 'A kubelet is lost',
    spec: { replaceNotReady: true, joinSeconds: 300 },
    demand: () => 3,
    incidents: [
      [
        10,
        'the kubelet of an empty node stops',
        ({ eks, emptiest }) => eks.machines.setReady(emptiest.instance, 'Unknown'),
      ],
    ],
    onCall: [15, /NodesNotReady/],
    claims: ({ at, last, machines }) => ({
      'nothing is ordered within joinSeconds': at(14).desired.join() === '3',
      'then the node is replaced, once': machines.length === 4 && last.nodes.lost === 0 && last.desired.join() === '3',
    }),
  },
  {
    id: 'other',
    title: 'Games of another framework',
    spec: { sessions: { podSelector: 'app=arena' } },
    incidents: [
      [
        3,
        'a game starts as a plain pod on each node',
        ({ eks, machines }) =>
          machines.map(({ node }, at) => eks.content.addPod({ name: `arena-${at}`, node, labels: { app: 'arena' } })),
      ],
      [6, 'the target drops to one', ({ edit }) => edit({ replicas: 1 })],
      [
        25,
        'the games end',
        ({ eks, machines }) => machines.map((_, at) => eks.content.remove('pods', `arena-${at}`, 'default')),
      ],
    ],
    onCall: [15, /arena-/],
    claims: ({ at }) => ({
      'the nodes stay while their games run': at(24).desired.join() === '3' && at(24).games === 3,
      'they are removed when the games have ended': at(27).desired.join() === '1',
    }),
  },
  {
    id: 'tasks',
    title: "A registered node with Berth's own tasks",
    spec: { config: { nodegroup: 'tasks', pool: TASK_POOL } },
    incidents: [
      [
        3,
        'a plan places a task on a node',
        (stage) => stage.berth.submit({ planId: 'scene', pool: TASK_POOL, placements: [taskOn(stage)] }),
      ],
      [6, 'the target drops to zero', ({ edit }) => edit({ replicas: 0 })],
      [
        25,
        'the task ends',
        (stage) => stage.berth.reportTask({ ...taskOn(stage), pool: TASK_POOL }, { state: 'complete' }),
      ],
    ],
    onCall: [15, /1 task has not ended in Berth/],
    claims: ({ at, last }) => ({
      'the machine stays while the task runs': at(24).desired.join() === '1',
      'it is terminated after the task ends': last.desired.join() === '0',
    }),
  },
  {
    id: 'launch',
    title: 'A launch that no schedule anticipated',
    spec: { buffer: { places: 8, placesPerNode: 4, maxReplicas: 9, holdDownSeconds: 300 } },
    demand: (minute) => (minute < 8 || minute >= 22 ? 3 : 12),
    incidents: [
      [8, 'four times as many players come', () => undefined],
      [22, 'the rush is over', () => undefined],
    ],
    onCall: [20, /\(buffer\)/],
    claims: ({ at, samples, last }) => ({
      'the buffer adds the nodes': at(21).nodes.active >= 5,
      'no player waits for a server': samples.every(({ waiting }) => waiting === 0),
      'the node group shrinks again': last.nodes.active === 3,
    }),
  },
];
