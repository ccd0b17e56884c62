import { describe, expect, it } from 'vitest';
import { aGamePod, NOW } from '../../../test/beds/scaler-plain.ts';
import { ADMISSION_DENIED, CallError } from '../../errors.ts';
import type { TickContext } from '../context/tick-context.ts';
import { OPERATOR_BUDGET_ADVICE } from '../state/condition-texts.ts';
import type { Cluster } from '../state/ports.ts';
import { dryRunEviction, mostSeriousRefusal, type Refusal, refusalText, tryEviction } from './eviction-requests.ts';

const pod = aGamePod('n1', { name: 'web' });

/** The part of a tick's context that a request for an eviction uses. */
function contextWith(cluster: Partial<Cluster>, throttled: readonly string[] = []): TickContext {
  const results = {
    actions: [],
    errors: [],
    workloads: { evictionRequests: new Map(), evicted: new Set() },
    throttled: new Set(throttled),
  };
  return { cluster, clock: () => NOW, deadline: NOW + 1, ...results } as unknown as TickContext;
}

describe('an eviction', () => {
  it('that succeeds is reported with its node', async () => {
    const context = contextWith({ evictPod: async () => 'evicted' });
    expect(await tryEviction(context, pod)).toBeUndefined();
    expect(context.actions).toEqual([{ kind: 'pod-evicted', namespace: 'default', name: 'web', node: 'n1' }]);
    expect([...context.workloads.evicted]).toEqual(['default/web']);
  });

  it.each(['needs 2 pods', ''])("that a budget refuses has the API server's answer %j", async (answer) => {
    const context = contextWith({
      async evictPod(_, onBlocked) {
        if (answer) onBlocked?.(answer);
        return 'blocked';
      },
    });
    expect([await tryEviction(context, pod), context.workloads.evicted.size]).toEqual([
      { pod, by: 'budget', answer },
      0,
    ]);
  });

  it.each<[string, string, boolean | undefined, Refusal['by'], boolean, boolean]>([
    [ADMISSION_DENIED, 'no', undefined, 'webhook', false, true],
    [ADMISSION_DENIED, 'no', true, 'webhook', false, false],
    ['500', 'failed calling webhook: refused', true, 'webhook', false, false],
    ['500', 'failed calling webhook: deadline exceeded', true, 'webhook', true, false],
    ['500', 'failed calling webhook: Client.Timeout exceeded', true, 'webhook', true, false],
    ['ETIMEDOUT', 'no answer', true, 'webhook', true, true],
    ['ETIMEDOUT', 'no answer', false, 'error', true, true],
    ['500', 'broken', true, 'error', false, true],
  ])(
    'that fails with %s (%s), when webhooks are expected (%s), is put down to the cause %s',
    async (code, answer, expectsWebhooks, by, timedOut, isReported) => {
      const context = contextWith({ evictPod: () => Promise.reject(new CallError('unknown', code, answer)) });
      expect(await tryEviction(context, pod, expectsWebhooks)).toEqual({ pod, by, answer, timedOut });
      expect(context.errors).toMatchObject(isReported ? [{ operation: 'evictPod', subject: 'web' }] : []);
      expect(context.workloads.evicted.has('default/web')).toBe(by === 'error' || timedOut);
    },
  );

  it('is not sent once evictions are throttled', async () => {
    const context = contextWith({ evictPod: async () => 'evicted' }, ['evictPod']);
    expect(await tryEviction(context, pod)).toEqual({ pod, by: 'error', answer: '' });
  });

  it('counts as allowed if the cluster has no dry run', async () => {
    expect(await dryRunEviction(contextWith({ evictPod: async () => 'blocked' }), pod, false)).toBeUndefined();
  });
});

it.each<[Refusal['by'][], Refusal['by']]>([
  [['budget', 'webhook', 'error'], 'error'],
  [['budget', 'webhook'], 'webhook'],
  [['budget'], 'budget'],
])('the most serious of the refusals %j is %s', (causes, by) => {
  expect(mostSeriousRefusal(causes.map((by) => ({ pod, by, answer: '' })))?.by).toBe(by);
});

it.each<[Refusal['by'], string, boolean, boolean, string]>([
  ['error', 'It broke.', true, true, ': It broke.'],
  ['webhook', '', false, false, ''],
  ['webhook', '', true, true, '; with ignoreBudgetsAtZero they are ended anyway after 2026-01-15T12:00:00.000Z'],
  [
    'webhook',
    'See a.b.',
    false,
    true,
    ': See a.b. No other node can run them, so set ignoreBudgetsAtZero to end them anyway',
  ],
  [
    'budget',
    '',
    false,
    false,
    `. They stay until the budget allows it, so give it maxUnavailable: 1 in place of any minAvailable, and make sure that all replicas are ready. ${OPERATOR_BUDGET_ADVICE}`,
  ],
])(
  'the text for the cause %s with the answer %j, an end (%s) and no other node (%s) gives the advice that fits',
  (by, answer, ends, isToZero, rest) => {
    expect(refusalText([{ pod, by, answer }], ends ? NOW : undefined, isToZero).split('(default/web)')[1]).toBe(rest);
  },
);
