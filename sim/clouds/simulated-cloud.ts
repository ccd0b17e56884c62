import type { Clock } from '../clock.ts';
import { Agenda } from '../eks/agenda.ts';
import { AgonesController } from '../eks/agones-controller.ts';
import { Fleets } from '../eks/fleets.ts';
import { runGameServers } from '../eks/game-servers.ts';
import { runPodGc } from '../eks/pod-gc.ts';
import { DEPLOYED, SCALER_GROUPS } from '../eks/simulated-eks.ts';
import { ObjectStore } from '../kubernetes/object-store.ts';
import { type KubernetesApiOptions, type SimulatedKubernetesApi, startKubernetesApi } from '../kubernetes/server.ts';
import { CloudMachines, type CloudWorld } from './cloud-machines.ts';
import { type CloudServer, type Route, startCloudServer } from './cloud-server.ts';
import { Identities, SCOPES } from './identities.ts';

export interface SimulatedCloud<Api> extends CloudWorld {
  readonly api: Api;
  readonly server: CloudServer;
  readonly store: ObjectStore;
  readonly fleets: Fleets;
  readonly kubernetes: SimulatedKubernetesApi;
  /** Faults of the Kubernetes API. */
  intercept: KubernetesApiOptions['intercept'];
  close(): Promise<void>;
}

/** Starts a cluster with Berth's manifests, and the API that `apiOf` makes for it. */
export async function startSimulatedCloud<Api extends { readonly routes: readonly Route[] }>(
  clock: Clock,
  apiOf: (world: CloudWorld) => Api,
): Promise<SimulatedCloud<Api>> {
  const agenda = new Agenda({ clock, dynamics: true });
  const store = new ObjectStore({ clock: () => agenda.now(), seed: 'cloud' });
  const [identities, machines] = [new Identities(clock), new CloudMachines(store, agenda)];
  const isRunning = (node: string) => machines.running.has(node);
  const controller = new AgonesController(store, agenda, isRunning);
  const fleets = new Fleets({ store, agenda, controller });
  runPodGc({ store, agenda });
  runGameServers({ store, agenda, controller, perNode: 4, rulesOf: (server) => fleets.rulesOf(server), isRunning });
  const kubernetes = await startKubernetesApi({
    store,
    clock,
    manifests: DEPLOYED,
    kubelets: true,
    authenticate(token) {
      const isKnown = identities.allows(token, SCOPES.email) || identities.allows(token, SCOPES.aksServer);
      return isKnown ? { name: 'berth', groups: ['system:authenticated', ...SCALER_GROUPS] } : undefined;
    },
    async intercept(request, act) {
      agenda.settle();
      return cloud.intercept === undefined ? act() : cloud.intercept(request, act);
    },
  });
  const world = { agenda, identities, machines, kubernetes };
  const api = apiOf(world);
  const server = await startCloudServer([...identities.routes, ...api.routes], () => agenda.settle());
  const close = async () => void (await Promise.all([server.close(), kubernetes.close()]));
  const cloud: SimulatedCloud<Api> = { ...world, api, server, store, fleets, intercept: undefined, close };
  return cloud;
}
