import fc from 'fast-check';
import { isBeingDeleted, isCordoned, isReady } from '../../sim/eks/cluster-objects.ts';
import { hasFinished } from '../../sim/eks/pod-scheduler.ts';
import type { Workload } from '../../sim/eks/workload.ts';
import { WorkloadBed } from '../beds/scaler-workloads.ts';

/** Random nights of a group with `spec.maxReplicas`. The load changes while requests fail and ticks die, and then stays as it is. */

const MAX_REPLICAS = 12;
/** Longer than the longest rest after a shortage. */
const REST_MINUTES = 260;
const SETTLING_MINUTES = 600;

const common = {
  replicas: fc.integer({ min: 1, max: 3 }),
  requests: fc.record({ cpu: fc.constantFrom('100m', '500m', '900m') }),
  minAvailable: fc.constantFrom(undefined, undefined, 1),
  graceSeconds: fc.constantFrom(0, 30, 200),
};
const workload: fc.Arbitrary<Omit<Workload, 'name'>> = fc.oneof(
  fc.record(common),
  fc.record({ ...common, avoids: fc.constant('w0') }),
  fc.record({ ...common, kind: fc.constant('StatefulSet'), volume: fc.constantFrom('ebs', 'local', 'local') }),
);

const step = fc.record({
  load: fc.nat(12),
  /** The seconds of the Jobs that start, and the nodes on which games do, modulo those that are open. */
  jobs: fc.array(fc.constantFrom(120, 900), { maxLength: 1 }),
  games: fc.array(fc.nat(11), { maxLength: 1 }),
  /** A tick dies at this request, with or without its effect. */
  death: fc.record({ nth: fc.integer({ min: 1, max: 60 }), effect: fc.boolean() }),
  minutes: fc.constantFrom(1, 2, 5, 12),
});

export const shrinkingHistory = fc.record({
  seed: fc.nat(1_000),
  zones: fc.constantFrom(1, 3),
  nodes: fc.integer({ min: 4, max: 7 }),
  failing: fc.constantFrom(0, 0.04),
  spec: fc.record({ replicas: fc.constantFrom(1, 2), loadBalancerSeconds: fc.constantFrom(0, 300) }),
  workloads: fc.array(workload, { minLength: 2, maxLength: 4 }),
  steps: fc.array(step, { minLength: 1, maxLength: 4 }),
});
type History = typeof shrinkingHistory extends fc.Arbitrary<infer T> ? T : never;

/** Returns the promises that were broken. */
export async function playShrinkingHistory(history: History): Promise<string[]> {
  const workloads = history.workloads.map((one, at) => ({ ...one, name: `w${at}` }));
  const bed = await WorkloadBed.start(history.nodes, workloads, history.zones);
  try {
    const lost = watchLosses(bed, workloads);
    bed.put({ ...history.spec, maxReplicas: MAX_REPLICAS });
    await change(bed, history);
    return [...(await settle(bed, history)), ...lost, ...bed.harm()];
  } finally {
    await bed.world.close();
  }
}

function watchLosses(bed: WorkloadBed, workloads: readonly Workload[]): Set<string> {
  const { store, machines } = bed.world.outside.cluster();
  const lost = new Set<string>();
  const local = workloads.filter(({ volume }) => volume === 'local').flatMap((one) => bed.workloads.podsOf(one));
  machines.onOff(({ node, ending }) => {
    for (const { metadata, spec } of local)
      if (spec.nodeName === node) lost.add(`the data of ${metadata.name} ended ${ending}`);
  });
  store.onChange(({ type, resource, object }) => {
    const isRunningJob = resource === 'pods' && object.spec.restartPolicy === 'Never' && !hasFinished(object);
    if (isRunningJob && (type === 'DELETED' || isBeingDeleted(object))) lost.add(`${object.metadata.name} was ended`);
  });
  return lost;
}

async function change(bed: WorkloadBed, { seed, failing, steps }: History): Promise<void> {
  const { faults, content, machines, cluster } = bed.world.outside;
  const failures = [
    { kind: 'reject', code: 'InternalError', status: 500 },
    { kind: 'cut', effect: true },
  ] as const;
  faults.addRandom({ seed, share: failing, faults: failures });
  for (const [at, { load, jobs, games, death, minutes }] of steps.entries()) {
    bed.workloads.apply({ name: 'web', replicas: load, requests: { cpu: '900m' } });
    for (const runSeconds of jobs) bed.workloads.apply({ name: `job${at}`, kind: 'Job', replicas: 1, runSeconds });
    const open = cluster()
      .store.list('nodes')
      .filter((node) => isReady(node) && !isCordoned(node) && !machines.of(node)?.ending);
    for (const { metadata } of games.flatMap((index) => open[index % open.length] ?? []))
      content.addGameServer({ name: `match-${at}`, state: 'Allocated', node: metadata.name });
    faults.add({ nth: death.nth, fault: { kind: 'cut', effect: death.effect }, onStrike: () => bed.killTick() });
    await bed.run(minutes);
  }
  faults.clear();
}

/** The group must stop changing nodes and moving pods, and say why it is above its floor, or why a pod has no node. */
async function settle(bed: WorkloadBed, { spec }: History): Promise<string[]> {
  const { store } = bed.world.outside.cluster();
  const versions = (): string =>
    [...store.list('nodes'), ...store.list('pods')].map(({ metadata }) => metadata.resourceVersion).join();
  let quiet = 0;
  for (let steady = 0; quiet < REST_MINUTES; ) {
    if (steady - quiet > SETTLING_MINUTES) return [`a steady load changed the group: ${bed.sizes.join(' ')}`];
    const [before, minutes] = [versions(), quiet < 6 ? 1 : quiet];
    for (let minute = 0; minute < minutes; minute++) bed.passMinute();
    await bed.tick();
    quiet = versions() === before ? quiet + minutes : 0;
    steady += Math.min(minutes, quiet || 1);
  }
  const said = `${bed.message('FollowsPods')} ${bed.message()}`;
  return [
    store.list('nodes').some(isCordoned) && 'a node stays cordoned',
    bed.group.desired > spec.replicas && !said.includes('because') && 'nothing explains the size',
    bed.unscheduled().length > 0 && 'a pod has no node',
  ].flatMap((broken) => (broken ? `${broken}: ${said}` : []));
}
