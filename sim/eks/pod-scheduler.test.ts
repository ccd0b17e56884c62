import { expect, it } from 'vitest';
import type { KubeObject } from '../kubernetes/kube-object.ts';
import { schedule } from './pod-scheduler.ts';

const objectOf = (name: string, more: object) =>
  ({ metadata: { namespace: 'default', name, labels: { app: name } }, ...more }) as unknown as KubeObject;
const podOf = (name: string, spec: object, startTime?: string) =>
  objectOf(name, { spec: { containers: [{ resources: { requests: { cpu: '1' } } }], ...spec }, status: { startTime } });

it.each([
  [{ matchLabels: { app: 'young' } }, 'old'],
  [{}, 'young'],
])('with an exhausted budget for %j, the scheduler preempts the %s pod', (selector, victim) => {
  const status = { allocatable: { cpu: '2', pods: '10' }, conditions: [{ type: 'Ready', status: 'True' }] };
  const pods = [
    podOf('old', { nodeName: 'n1' }, '2027-01-01T08:00:00Z'),
    podOf('young', { nodeName: 'n1' }, '2027-01-01T09:00:00Z'),
  ];
  // If the empty selector counted, the old pod would use up its one disruption, and so be the victim.
  const budget = objectOf('budget', { spec: { selector }, status: { disruptionsAllowed: victim === 'old' ? 0 : 1 } });
  const choice = schedule(podOf('dns', { priority: 1 }), [objectOf('n1', { spec: {}, status })], pods, {
    budgets: [budget],
  });
  expect(choice).toMatchObject({ victims: [{ metadata: { name: victim } }] });
});
