import { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import { EKSClient } from '@aws-sdk/client-eks';
import { expect, onTestFinished } from 'vitest';
import { cronTimes } from '../../../lib/cron/croner.ts';
import { reconcileCluster } from '../../../lib/node-scaler/reconcile-cluster.ts';
import { reachOver } from '../../../lib/providers/reach-cluster.ts';
import type { EpochMs } from '../../../lib/time.ts';
import type { Machine } from '../../../sim/eks/machines.ts';
import { startSimulatedEks } from '../../../sim/eks/simulated-eks.ts';
import { MemoryLeaseStore } from '../../doubles/memory-lease-store.ts';
import type { Client } from '../kubernetes/client.ts';
import { scalerApi } from '../kubernetes/real-pool.ts';
import { type WebhookApp, ZONES } from './applications.ts';
import { FastClock } from './fast-clock.ts';
import { appOf, isReady, Kubelets } from './kubelets.ts';
import { unsettled } from './unsettled.ts';
import { serveWebhook } from './webhook-server.ts';

/** The number of ready pods of each application. */
type Ready = Record<string, number>;

/** The node groups of a simulated EKS, whose nodes are in the real cluster. They end with the test. */
export interface Office {
  readonly kubelets: Kubelets;
  /** The objects of two webhooks, each of which answers only while one of its pods is ready. */
  readonly webhooks: readonly object[];
  /** The requests that a webhook has not answered, as in `policy: Pod`. */
  readonly unanswered: ReadonlySet<string>;
  machines(): Machine[];
  /** Auto Scaling begins to terminate a machine, and a lifecycle hook holds it until the test ends. */
  holdInHook(machine: Machine): void;
  ready(): Promise<Ready>;
  /** Sets the clock to an hour of Berlin on the first day. 24 and more are on the second. */
  jumpTo(hour: number): void;
  /** Runs a tick for each minute. Returns the fewest ready pods that each application had after any of them. */
  pass(minutes: number): Promise<Ready>;
}

/** The beginning of a Thursday in Berlin. */
const MIDNIGHT = Date.parse('2060-01-15T00:00:00+01:00') as EpochMs;
const MINUTE = 60_000;

/** @param groups the zones of each node group */
export async function openOffice(
  client: Client,
  groups: Readonly<Record<string, readonly [string, ...string[]]>> = { workers: ZONES },
): Promise<Office> {
  const clock = new FastClock(MIDNIGHT);
  const nodegroups = Object.entries(groups).map(([name, zones]) => ({ name, min: 0, max: 10, desired: 0, zones }));
  const aws = await startSimulatedEks({ clock: clock.now, clusters: [{ name: 'live', nodegroups }] });
  onTestFinished(() => aws.close());
  const leases = new MemoryLeaseStore();
  const tick = tickerOf(aws.endpoints, clock, leases);
  const kubelets = new Kubelets(client, clock.now);

  const machines = (): Machine[] => aws.machines.list().filter(({ ending }) => ending === undefined);
  async function ready(): Promise<Ready> {
    const ofPools = (await kubelets.poolNodes()).map(({ metadata }) => metadata.name);
    const nodes = new Set([...machines().map(({ node }) => node), ...ofPools]);
    const pods = (await kubelets.pods()).filter((pod) => isReady(pod) && nodes.has(pod.spec.nodeName));
    const apps = ['web', 'api', 'db', 'policy', 'injector', 'report'];
    return Object.fromEntries(apps.map((app) => [app, pods.filter((pod) => appOf(pod) === app).length]));
  }
  async function settle(): Promise<void> {
    await expect
      .poll(async () => {
        const left = await unsettled(kubelets);
        // A matcher would shorten the scheduler's reasons.
        if (left.length > 0) throw new Error(`Kubernetes has yet to ${left.join('; ')}`);
        return left;
      })
      .toEqual([]);
  }
  async function pass(minutes: number): Promise<Ready> {
    const fewest: Ready = {};
    for (let minute = 0; minute < minutes; minute++) {
      clock.set((clock.now() + MINUTE) as EpochMs);
      aws.settle();
      await kubelets.play(aws.machines.list());
      await settle();
      await tick();
      for (const [app, count] of Object.entries(await ready())) fewest[app] = Math.min(count, fewest[app] ?? count);
      await settle();
    }
    return fewest;
  }
  // The simulation's own hook would let the machine go at once, because it does not see the pods of the real cluster.
  function holdInHook({ instance }: Machine): void {
    const found = aws.groups.find(instance);
    if (found === undefined) throw new Error(`${instance} is in no group`);
    found.instance.state = 'Terminating:Wait';
    aws.groups.converge(found.group);
    leases.announcements = [...leases.announcements, { instance, kind: 'terminating', at: clock.now() }];
  }
  const jumpTo = (hour: number): void => clock.set((MIDNIGHT + hour * 60 * MINUTE) as EpochMs);
  const unanswered = new Set<string>();
  const serve = (app: WebhookApp) => serveWebhook(app, async () => (await ready())[app] !== 0, unanswered);
  const webhooks = [...(await serve('policy')), ...(await serve('injector'))];
  return { kubelets, webhooks, unanswered, machines, holdInHook, ready, jumpTo, pass };
}

/** Ticks as the deployed function runs them, with its permissions in the cluster. */
function tickerOf(
  endpoints: Readonly<Record<'eks' | 'autoScaling', string>>,
  time: FastClock,
  leases: MemoryLeaseStore,
): () => Promise<void> {
  const settings = { name: 'live', region: 'eu-central-1', groups: [], pools: [] };
  const sdk = { region: settings.region, credentials: { accessKeyId: 'scaler', secretAccessKey: 'secret' } };
  const eks = new EKSClient({ ...sdk, endpoint: endpoints.eks });
  const autoScaling = new AutoScalingClient({ ...sdk, endpoint: endpoints.autoScaling });
  const [api, clock] = [time.onto(scalerApi()), time.now];
  const reach = async () => reachOver(api, { settings, eks, autoScaling, clock });
  const ports = { leases, reach, times: cronTimes, clock };
  return async () => {
    const until = (clock() + 50_000) as EpochMs;
    const due = { cluster: 'live', scheduledAt: clock(), holder: String(clock()), until, deadline: until };
    expect(await reconcileCluster(due, ports)).toMatchObject({ kind: 'done', errors: [] });
  };
}
