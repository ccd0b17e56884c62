import { expect, test } from 'vitest';
import { ANNOUNCING_EVENTS, eventWith, OTHER_EVENTS } from '../../test/support/aws-events.ts';
import { readAwsEvent } from './aws-event.ts';

const announced = (event: object) => readAwsEvent(event)?.announcements.map((one) => `${one.instance} ${one.kind}`);

test('readAwsEvent extracts the instance id and the kind of interruption from each event', () => {
  expect([...ANNOUNCING_EVENTS, ...OTHER_EVENTS].flatMap(announced)).toEqual([
    'i-1 spot-interruption',
    'i-1 rebalance-recommendation',
    'i-1 scheduled-change',
    'i-1 stopping',
    'i-1 terminating',
    'i-1 terminating',
  ]);
});

test('readAwsEvent returns only the unresolved instances of an open AWS Health event', () => {
  const affectedEntities = [
    { entityValue: 'arn:aws:ec2:eu-central-1:000000000000:instance/i-2' },
    { entityValue: 'i-3', status: 'RESOLVED' },
    { entityValue: 'vol-4' },
  ];
  expect(announced(eventWith('scheduled-change', { affectedEntities }))).toEqual(['i-2 scheduled-change']);
  expect(announced(eventWith('scheduled-change', { statusCode: 'closed' }))).toEqual([]);
});

test('readAwsEvent names the field of a malformed event', () => {
  expect(() => readAwsEvent({ ...eventWith('stopping'), time: 'soon' })).toThrow('time');
});
