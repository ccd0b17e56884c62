import { type EpochMs, systemClock } from '../lib/time.ts';
import { Deployments } from '../sim/eks/deployments.ts';
import { play } from '../sim/eks/players.ts';
import { type SimulatedEks, startSimulatedEks } from '../sim/eks/simulated-eks.ts';
import type { Ports } from './former-ports.ts';
import { CREDENTIALS } from './local-environment.ts';

/** The cluster that `synthesize` configures for the node scaler. */
const CLUSTER = { name: 'local', region: 'us-east-1' };
const FLEET = 'game';

/** Milliseconds that have passed in the cluster when it starts, so that machines have joined and games are running. */
const PAST_MS = 10 * 60_000;
const PAST_STEP_MS = 5_000;
/** Milliseconds between updates, so that watches see changes even without other requests. */
const SETTLE_MS = 1_000;

/** They have no disruption budgets, for which somebody who tries `berth scaler sleep` would wait ten minutes. */
const DEPLOYMENTS = [
  { name: 'web', replicas: 3, graceSeconds: 10 },
  { name: 'reports', replicas: 1, graceSeconds: 10 },
];

const WITH_GAMES = {
  nodegroups: [{ name: 'gameserver', max: 40, desired: 2, zones: ['us-east-1a'] }],
  // Distributed, so that draining a node has to wait for a game.
  fleets: [{ name: FLEET, replicas: 6, scheduling: 'Distributed' }],
} as const;
const WITH_PODS = {
  nodegroups: [{ name: 'workers', max: 40, desired: 2, zones: ['us-east-1a', 'us-east-1b'] }],
} as const;

/** Gives clients with the engine's credentials all rights in the cluster, as its administrator has them. */
export function admitClients({ content }: SimulatedEks): void {
  const apiGroup = 'rbac.authorization.k8s.io';
  const head = { apiVersion: `${apiGroup}/v1`, metadata: { name: 'local-clients' } };
  const user = `arn:aws:iam::000000000000:access-key/${CREDENTIALS.accessKeyId}`;
  const rules = [{ apiGroups: ['*'], resources: ['*'], verbs: ['*'] }];
  content.add('clusterroles', { ...head, kind: 'ClusterRole', rules });
  content.add('clusterrolebindings', {
    ...head,
    kind: 'ClusterRoleBinding',
    roleRef: { apiGroup, kind: 'ClusterRole', name: head.metadata.name },
    subjects: [{ apiGroup, kind: 'User', name: user }],
  });
}

/** Makes the cluster answer as one without Agones, and gives it two Deployments. Returns what moves their pods on. */
export function withoutAgones(eks: SimulatedEks): (now: EpochMs) => void {
  const fault = { kind: 'reject', code: 'NotFound' } as const;
  eks.faults.add({ service: 'kubernetes', operation: 'list gameservers', times: Number.POSITIVE_INFINITY, fault });
  const deployments = new Deployments(eks.cluster(), DEPLOYMENTS);
  return (now) => deployments.advance(now);
}

/**
 * Starts a simulated EKS cluster that runs in real time, with 2 machines. With Agones it has the node group `gameserver`
 * (0 to 40) and the fleet `game`, on which games are played; without, the node group `workers` (0 to 40) and ordinary pods.
 */
export async function startStandingCluster(agones = true, preferredPorts?: Ports): Promise<SimulatedEks> {
  let ago = PAST_MS;
  const clock = () => (systemClock() - ago) as EpochMs;
  const secretOf = (id: string) => (id === CREDENTIALS.accessKeyId ? CREDENTIALS.secretAccessKey : undefined);
  const eks = await startSimulatedEks({
    clock,
    preferredPorts,
    clusters: [{ ...CLUSTER, access: { secretOf }, ...(agones ? WITH_GAMES : WITH_PODS) }],
  });
  admitClients(eks);
  const advance = agones ? (now: EpochMs) => play(eks.fleets, FLEET, now) : withoutAgones(eks);
  const live = () => {
    eks.settle();
    advance(clock());
  };
  for (; ago > 0; ago -= PAST_STEP_MS) live();
  live();
  const timer = setInterval(live, SETTLE_MS);
  return {
    ...eks,
    close: async () => {
      clearInterval(timer);
      await eks.close();
    },
  };
}
