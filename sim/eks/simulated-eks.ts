import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import type { Clock } from '../clock.ts';
import { AccessControl } from '../iam/access-control.ts';
import { eksIdentity } from '../kubernetes/eks-token.ts';
import type { ObjectInput } from '../kubernetes/kube-object.ts';
import { type SimulatedKubernetesApi, startKubernetesApi } from '../kubernetes/server.ts';
import { Agenda } from './agenda.ts';
import { AutoScalingGroups } from './auto-scaling-groups.ts';
import { startAutoScalingServer } from './auto-scaling-server.ts';
import { startEksServer } from './eks-server.ts';
import { actUnder, CUT, Faults, type LoggedRequest, type SimulatedRequest } from './faults.ts';
import { type KilledSession, Verdicts } from './invariant-checker.ts';
import { errorOf, requestOf } from './kubernetes-faults.ts';
import { type ClusterWorld, SimulatedCluster, type SimulatedClusterParts } from './simulated-cluster.ts';

/** The IAM users who may use a cluster. Functions of an engine that works on the cluster may use it too. */
export interface Access {
  /** The secret of an access key; undefined if STS does not know the key. */
  secretOf(accessKeyId: string): string | undefined;
}

export interface SimulatedClusterSettings extends SimulatedClusterParts {
  /** Objects that are installed. Default: the manifests of deploy/kubernetes. */
  readonly manifests?: readonly ObjectInput[];
  /** Default: only the kubeconfig gives access. */
  readonly access?: Access;
}

/** `kubernetes` is the API server of the first cluster. */
type Server = 'eks' | 'autoScaling' | 'kubernetes';

export interface SimulatedEksSettings {
  readonly clock: Clock;
  /** What the functions of an engine may do. Default: one of its own, which `endpoints` hands to the engine. */
  readonly accessControl?: AccessControl | undefined;
  /** Default: one empty cluster `game`. */
  readonly clusters?: readonly [SimulatedClusterSettings, ...SimulatedClusterSettings[]];
  /**
   * False if only requests change anything: a deleted GameServer gets its deletionTimestamp, an ended instance is
   * Terminating and the desired capacity changes, but nothing follows from that. Default true.
   */
  readonly dynamics?: boolean;
  /** Each is taken if it is free. Default: any free ones. */
  readonly preferredPorts?: { readonly [server in Server]?: number | undefined } | undefined;
  /** Makes uids and generated names the same in every run. */
  readonly seed?: string;
  /** True if the scaler has stored that it is about to end the instance. Default: unknown. */
  readonly isIntended?: ((instance: string) => boolean | Promise<boolean>) | undefined;
}

export type SimulatedEksCluster = SimulatedCluster & { readonly kubernetes: SimulatedKubernetesApi };

export interface SimulatedEks {
  /** The URLs of the servers, and who may do what there. */
  readonly endpoints: Readonly<Record<Server, string>> & { readonly access: AccessControl };
  /** The Auto Scaling groups of all clusters. */
  readonly groups: AutoScalingGroups;
  readonly faults: Faults;
  /** Requests to all servers, in the order of arrival. */
  readonly requests: readonly LoggedRequest[];
  /** The changes of scalers, and lost sessions. */
  readonly verdicts: Verdicts;
  /** A sentence for each invariant that a scaler broke. */
  readonly violations: readonly string[];
  /** All lost sessions, including those that no request caused. */
  readonly killedSessions: readonly KilledSession[];
  /** These four belong to the first cluster. */
  readonly kubernetes: SimulatedKubernetesApi;
  readonly machines: SimulatedCluster['machines'];
  readonly fleets: SimulatedCluster['fleets'];
  readonly content: SimulatedCluster['content'];
  readonly clusters: readonly SimulatedEksCluster[];
  /** The cluster of that name. Default: the first. @throws Error if there is none */
  cluster(name?: string): SimulatedEksCluster;
  /** Allocates the server just before the next request to delete it takes effect. Returns a function that cancels this. */
  allocateBeforeDelete(
    server: string,
    options?: { readonly cluster?: string; readonly namespace?: string },
  ): () => void;
  /** Runs everything that is due by the clock. Each request does so first. */
  settle(): void;
  close(): Promise<void>;
}

/** Starts simulated EKS and EC2 Auto Scaling, with clusters of machines and game servers. */
export async function startSimulatedEks(settings: SimulatedEksSettings): Promise<SimulatedEks> {
  const {
    clock,
    accessControl: access = new AccessControl(),
    dynamics = true,
    seed,
    preferredPorts: ports = {},
    clusters: wanted = [{ name: 'game' }],
  } = settings;
  const agenda = new Agenda({ clock, dynamics });
  const groups = new AutoScalingGroups(agenda);
  const verdicts = new Verdicts();
  const faults = new Faults(() => agenda.now());
  const settle = () => agenda.settle();
  const prepare = async ({ operation, subject }: SimulatedRequest) => {
    if (operation !== 'TerminateInstanceInAutoScalingGroup' || settings.isIntended === undefined) return;
    verdicts.intents.set(subject, await settings.isIntended(subject));
  };
  const world = { agenda, groups, verdicts, seed };

  const clusters: SimulatedEksCluster[] = [];
  for (const one of wanted) {
    const preferredPort = one === wanted[0] ? ports.kubernetes : undefined;
    clusters.push(await startCluster(one, { world, faults, clock, roles: access, preferredPort }));
  }
  const known = new Map(clusters.map((one) => [one.name, one]));
  const shared = { faults, settle, access };
  const autoScaling = await startAutoScalingServer(groups, { ...shared, prepare, preferredPort: ports.autoScaling });
  const eks = await startEksServer(known, { ...shared, preferredPort: ports.eks });

  const cluster = (name = wanted[0].name): SimulatedEksCluster => {
    const found = known.get(name);
    if (found === undefined) throw new Error(`there is no cluster ${name}; there are: ${[...known.keys()].join(', ')}`);
    return found;
  };
  const { kubernetes, machines, fleets, content } = cluster();
  return {
    endpoints: { eks: eks.url, autoScaling: autoScaling.url, kubernetes: kubernetes.url, access },
    groups,
    faults,
    requests: faults.requests,
    verdicts,
    get violations() {
      return verdicts.log.violations;
    },
    killedSessions: verdicts.killedSessions,
    kubernetes,
    machines,
    fleets,
    content,
    clusters,
    cluster,
    allocateBeforeDelete(server, { cluster: name, namespace } = {}) {
      const { name: where, fleets: players } = cluster(name);
      const act = () => players.allocateServer(server, namespace);
      const rule = { service: 'kubernetes', cluster: where, operation: 'delete gameservers', subject: server } as const;
      return faults.add({ ...rule, fault: { kind: 'meanwhile', act } });
    },
    settle,
    close: async () => {
      await Promise.all([eks.close(), autoScaling.close(), ...clusters.map((one) => one.kubernetes.close())]);
    },
  };
}

interface ClusterSurroundings {
  readonly world: ClusterWorld;
  readonly faults: Faults;
  readonly clock: Clock;
  readonly roles: AccessControl;
  readonly preferredPort: number | undefined;
}

async function startCluster(
  settings: SimulatedClusterSettings,
  { world, faults, clock, roles, preferredPort }: ClusterSurroundings,
): Promise<SimulatedEksCluster> {
  const { name, access, manifests = DEPLOYED } = settings;
  const cluster = new SimulatedCluster(settings, world);
  const secretOf = access && ((id: string) => access.secretOf(id) ?? roles.secretOf(id));
  const kubernetes = await startKubernetesApi({
    store: cluster.store,
    clock,
    cluster: name,
    manifests,
    preferredPort,
    kubelets: world.agenda.dynamics,
    authenticate:
      secretOf && ((token) => eksIdentity(token, { cluster: name, clock, secretOf, groups: SCALER_GROUPS })),
    intercept: async (request, act) => {
      world.agenda.settle();
      const carryOut = () => cluster.checker.during(request, act);
      const outcome = await actUnder(faults.strike(requestOf(name, request)), carryOut, errorOf);
      return outcome === CUT ? undefined : outcome;
    },
  });
  return Object.assign(cluster, { kubernetes });
}

/** The RBAC group of the scaler's access entry, to which deploy/kubernetes binds its rights. */
export const SCALER_GROUPS = ['berth:node-scaler'];

/** The definition of GameServerNode and the scaler's rights, as deploy/kubernetes installs them. */
export const DEPLOYED: readonly ObjectInput[] = ['crd.yaml', 'rbac.yaml'].flatMap((file) => {
  const text = readFileSync(join(import.meta.dirname, '../../deploy/kubernetes', file), 'utf8');
  return parseAllDocuments(text).map((document) => document.toJS() as ObjectInput);
});
