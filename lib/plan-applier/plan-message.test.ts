import { describe, expect, it } from 'vitest';
import { SENT_AT } from '../../test/support/plans.ts';
import { readMessage } from './plan-message.ts';

const plan = {
  planId: 'p1',
  pool: 'prod',
  placements: [{ taskId: 't1', serviceId: 'web', slot: 1, nodeId: 'n1', resources: { cpu: 1 } }],
};

const contentOf = (body: string) => readMessage({ body, group: 'prod', sentAt: SENT_AT });
function read(body: string) {
  const { deliveries, unusable } = contentOf(body);
  return deliveries[0] ?? { reason: unusable };
}
const readValue = (value: unknown) => read(JSON.stringify(value));
function fingerprint(body: string): string {
  const message = read(body);
  return 'fingerprint' in message ? message.fingerprint : 'unusable';
}

describe('a message', () => {
  it('with a plan is delivered to the pool of its group', () => {
    expect(readValue(plan)).toMatchObject({
      planId: 'p1',
      pool: 'prod',
      receivedAt: SENT_AT,
      content: { plan: { planId: 'p1' } },
    });
  });

  it.each([
    [
      '',
      'the message is not JSON; a plan is one JSON object (line 1, column 1: the text ends too early: close what is open, or check whether it was cut off)',
    ],
    [
      '{"planId":"p1"',
      'the message is not JSON; a plan is one JSON object (line 1, column 15: the text ends too early: close what is open, or check whether it was cut off)',
    ],
    [
      'planId: p1',
      'the message is not JSON; a plan is one JSON object (line 1, column 1: expected a value, such as a number or a string in double quotes)',
    ],
    [
      "{'planId':'p1'}",
      'the message is not JSON; a plan is one JSON object (line 1, column 2: JSON has straight double quotes only: write ")',
    ],
    [
      '{"planId":"p1"} {"planId":"p2"}',
      'the message is not JSON; a plan is one JSON object (line 1, column 17: expected the end of the text after one value)',
    ],
    ['null', 'the message is null; a plan is one JSON object'],
    ['7', 'the message is 7; a plan is one JSON object'],
    ['"p1"', 'the message is "p1"; a plan is one JSON object'],
    ['[]', 'the message is an array of 0 entries; an array holds 1 to 100 plans'],
    ['[[{"planId":"p1"}]]', '[0] is a list of 1; a plan is one JSON object'],
    ['{"kind":"Resume","placements":[]}', 'planId is missing; without an id no result could be stored'],
    ['{}', 'planId is missing; without an id no result could be stored'],
    ['{"pool":"prod"}', 'planId is missing; without an id no result could be stored'],
    ['{"planId":null}', 'planId is null; without an id no result could be stored'],
    ['{"planId":7}', 'planId is 7; without an id no result could be stored'],
    ['{"planId":""}', 'planId is ""; without an id no result could be stored'],
    ['{"planId":"a b"}', 'planId is "a b"; without an id no result could be stored'],
    ['{"planId":{"planId":"p1"}}', 'planId is an object; without an id no result could be stored'],
    ['{"__proto__":{"planId":"p1"}}', 'planId is missing; without an id no result could be stored'],
  ])('with the body %j is unusable, with the reason', (body, reason) => {
    expect(read(body)).toEqual({ reason });
  });

  it('with a plan id gets a result, whatever else is wrong with it', () => {
    expect(readValue({ planId: 'p1' })).toMatchObject({
      planId: 'p1',
      pool: 'prod',
      content: { problems: [{ path: 'pool' }] },
    });
    expect(readValue({ planId: 'p1', pool: 'test' })).toMatchObject({
      pool: 'prod',
      content: { problems: [{ path: 'pool' }] },
    });
  });

  it('that asks to resume has no plan and is not unusable', () => {
    expect(contentOf('{"kind":"Resume"}')).toEqual({ deliveries: [] });
  });

  it('may be an array of 100 plans, and not one more', () => {
    expect(contentOf(JSON.stringify(Array(100).fill(plan))).deliveries).toHaveLength(100);
    expect(readValue(Array(101).fill(plan))).toEqual({ reason: expect.stringContaining('101 entries') });
  });

  it('delivers the plans of an array beside an entry without an id', () => {
    expect(contentOf(JSON.stringify([plan, {}, { planId: 'p2' }]))).toMatchObject({
      deliveries: [{ content: { plan } }, { planId: 'p2', content: { problems: [{ path: 'pool' }] } }],
      unusable: expect.stringContaining('[1].planId is missing'),
    });
  });

  it('may have 1 MiB, and not one byte more', () => {
    const padded = (bytes: number, filler: string) => {
      const frame = JSON.stringify({ planId: 'p1', pool: 'prod', x: '' });
      return frame.replace('""', `"${filler.repeat((bytes - Buffer.byteLength(frame)) / Buffer.byteLength(filler))}"`);
    };
    expect(read(padded(1_048_576, 'x'))).toMatchObject({ planId: 'p1' });
    expect(read(padded(1_048_577, 'x'))).toEqual({ reason: 'the message is longer than 1048576 bytes' });
    // Fewer characters than the limit, but more bytes.
    expect(read(padded(1_048_576 + 4, '😀'))).toEqual({
      reason: 'the message is longer than 1048576 bytes',
    });
  });

  it('with a duplicate field uses the last value, as JSON.parse does', () => {
    expect(read('{"planId":"p1","pool":"test","pool":"prod","planId":"p2"}')).toMatchObject({
      planId: 'p2',
      content: { plan: { pool: 'prod' } },
    });
  });
});

describe('the fingerprint of a plan', () => {
  it('is the same for the same plan, whatever its white space and the order of its fields', () => {
    const body = JSON.stringify(plan);
    const turned = JSON.stringify({ placements: plan.placements, pool: 'prod', planId: 'p1' }, null, 2);
    expect(fingerprint(turned)).toBe(fingerprint(body));
  });

  it.each([
    { ...plan, priority: 1 },
    { ...plan, planId: 'p2' },
    { ...plan, placements: [] },
    { ...plan, placements: [{ ...plan.placements[0], resources: { cpu: 2 } }] },
  ])('differs for another plan: case %#', (other) => {
    expect(fingerprint(JSON.stringify(other))).not.toBe(fingerprint(JSON.stringify(plan)));
  });

  it('is the same for a plan inside an array, and with a different validForSeconds', () => {
    expect(fingerprint(JSON.stringify([{ ...plan, validForSeconds: 5 }, {}]))).toBe(fingerprint(JSON.stringify(plan)));
  });

  it('of an invalid plan depends on the exact text of its message', () => {
    expect(fingerprint('{"planId":"p1"}')).toBe(fingerprint('{"planId":"p1"}'));
    expect(fingerprint('{"planId":"p1"}')).not.toBe(fingerprint('{"planId":"p1" }'));
  });
});
