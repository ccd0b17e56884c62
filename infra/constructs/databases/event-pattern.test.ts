import { expect, it } from 'vitest';
import { sleepEventOf } from '../../../lib/node-scaler/report/sleep-events.ts';
import type { EpochMs } from '../../../lib/time.ts';
import { eventPatternFor } from './event-pattern.ts';

it.each([
  ['Staging', 'eu-central-1/live', true],
  ['Production', 'eu-central-1/live', false],
  ['Staging', 'eu-central-1/other', false],
])("a database's rule hears the deployment %s in the cluster %s: %s", (deployment, cluster, isHeard) => {
  const event = sleepEventOf({ deployment, cluster }, [{ name: 'workers', sleep: 'asleep' }], 0 as EpochMs);
  const { detailType, detail = {} } = eventPatternFor('Staging', 'eu-central-1/live');
  // EventBridge compares only the fields that a pattern has.
  const matches = Object.entries(detail).every(([field, values]) => values.includes(Object(event.detail)[field]));
  expect(detailType?.includes(event.type) && matches).toBe(isHeard);
});
