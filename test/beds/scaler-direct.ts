import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import { cronTimes } from '../../lib/cron/croner.ts';
import type { KubernetesApi, KubernetesRequest } from '../../lib/kubernetes/api.ts';
import { connectToEks } from '../../lib/kubernetes/eks.ts';
import { reachOver } from '../../lib/providers/reach-cluster.ts';
import { ACTIONS } from '../../sim/eks/auto-scaling-server.ts';
import { QueryForm } from '../../sim/eks/query-protocol.ts';
import { SCALER_GROUPS, type SimulatedEks } from '../../sim/eks/simulated-eks.ts';
import { type ApiRequest, targetOf, verbOf } from '../../sim/kubernetes/api-request.ts';
import { CREDENTIALS, type HttpWorld } from './scaler-http.ts';

const SCALER = { name: 'scaler', groups: SCALER_GROUPS };
const CACHED_TIMES = { ...cronTimes, last: cached(cronTimes.last), next: cached(cronTimes.next) };

/**
 * Makes the ticks of a world several times cheaper. Most requests reach the simulators without a socket, and the times of
 * schedules are cached. The node scaler's role still applies. Do not use it with injected faults, or to count requests.
 */
export function speedUpTicks({ scaler, outside }: HttpWorld): void {
  let overSocket: Promise<KubernetesApi> | undefined;
  scaler.times = CACHED_TIMES;
  scaler.reach = async (reach) => {
    const { settings, eks, clock, autoScaling } = reach;
    async function request(sent: KubernetesRequest): Promise<unknown> {
      const answer = await outside.kubernetes.answer(apiRequestOf(sent), SCALER);
      if (answer !== undefined && answer.status < 300) return answer.body;
      // A refused request has changed nothing. It is sent again, so that the real client makes the error.
      overSocket ??= connectToEks({
        cluster: settings.name,
        region: settings.region,
        eks,
        credentials: CREDENTIALS,
        clock,
      });
      return (await overSocket).request(sent);
    }
    return reachOver(
      { request, close: () => undefined },
      { ...reach, autoScaling: withDirectReads(autoScaling, outside) },
    );
  };
}

function cached<Input extends unknown[], Result>(compute: (...input: Input) => Result): typeof compute {
  const results = new Map<string, Result>();
  return (...input) => {
    const key = JSON.stringify(input);
    if (!results.has(key)) results.set(key, compute(...input));
    return results.get(key) as Result;
  };
}

function apiRequestOf(sent: KubernetesRequest): ApiRequest {
  const { method, query = {}, contentType = 'application/json' } = sent;
  const path = `/${sent.path.join('/')}`;
  const target = targetOf(path);
  const content = { body: sent.body && JSON.parse(JSON.stringify(sent.body)), duplicates: [], fractions: [] };
  return {
    ...target,
    ...content,
    method,
    path,
    query,
    contentType,
    verb: verbOf(method, target, query),
    accept: '*/*',
  };
}

function withDirectReads(client: AutoScalingClient, outside: SimulatedEks): AutoScalingClient {
  async function send(command: Parameters<AutoScalingClient['send']>[0]): Promise<unknown> {
    const action = ACTIONS[/^Describe\w+(?=Command)/.exec(command.constructor.name)?.[0] ?? ''];
    if (action === undefined) return client.send(command);
    outside.settle();
    return action.answer(new QueryForm(String(new URLSearchParams(formFields(command.input, [])))), outside.groups);
  }
  return Object.assign(Object.create(client), { send });
}

function formFields(value: unknown, path: readonly (string | number)[]): [string, string][] {
  if (value === undefined || value === null) return [];
  if (Array.isArray(value)) return value.flatMap((item, at) => formFields(item, [...path, 'member', at + 1]));
  if (typeof value !== 'object') return [[path.join('.'), String(value)]];
  return Object.entries(value).flatMap(([name, field]) => formFields(field, [...path, name]));
}
