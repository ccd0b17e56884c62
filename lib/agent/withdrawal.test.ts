import { expect, it } from 'vitest';
import { serviceNameSchema } from '../model/service-names.ts';
import { templateSchema } from '../model/template.ts';
import type { TaskRecord } from './record.ts';
import { initialDnsStopDelay, updatedDnsStopDelay } from './withdrawal.ts';

const ports = [{ published: 80, target: 80 }];
const recordOf = (name: string, service: string, more = {}) =>
  ({
    ...{ name, wanted: 'run', handle: 'h', unwantedAt: 1000, task: { serviceId: `shop_${service}` } },
    template: templateSchema.parse({ networks: [{ name: 'back', aliases: [service] }], ...more }),
  }) as TaskRecord;
const [heir, client] = [recordOf('b', 'api'), recordOf('c', 'web')];

it.each<[string, object, TaskRecord[], object | undefined]>([
  ['other nodes may call', { ports }, [], { holdMs: 5000, isSettled: false }],
  ['has a stop delay of 0', { ports, stopDelaySeconds: 0 }, [heir, client], undefined],
  ['was never healthy', { ports, healthcheck: { command: ['x'] } }, [], undefined],
  ['leaves its clients to another on its node', {}, [heir, client], { holdMs: 200, isSettled: true }],
  ['is the only one on its node', {}, [client], undefined],
  ['has no client', {}, [heir], undefined],
])(
  'the stop signal is delayed only if clients may have to switch to another replica: the stopped task %s',
  (_what, more, others, expected) => {
    const record = recordOf('a', 'api', more);
    expect(initialDnsStopDelay(record, [record, ...others])).toEqual(expected);
  },
);

it.each<[string, string[], number, boolean]>([
  ['waits for the scheduler', ['10.0.0.1', '10.0.0.2'], 20_000, false],
  ['waits for a successor that the name may still lack', ['10.0.0.1'], 5000, false],
  ['gives the other agents time for a poll', ['10.0.0.2'], 8500, true],
  ['does not wait if it was the only one', [], 0, true],
])('before its stop signal, a task that is reachable from other nodes %s', (_what, addresses, holdMs, isSettled) => {
  const name = serviceNameSchema.parse({ serviceId: 'shop_api', stack: 'shop', networks: [], addresses });
  expect(updatedDnsStopDelay(recordOf('a', 'api', { ports }), [name], '10.0.0.1', 1500)).toEqual({ holdMs, isSettled });
});
