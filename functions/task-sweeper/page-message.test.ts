import { describe, expect, it } from 'vitest';
import { PLATFORM } from '../../lib/settings/settings.ts';
import { PROD } from '../../test/support/builders.ts';
import { pageSizeFor, readPage } from './page-message.ts';

const PAGE = { apiVersion: 'berth/v1', kind: 'SweepPage', sweepId: 's1', reason: 'schedule' };

describe('readPage', () => {
  it('reads the first page of a sweep from a message without a page number', () => {
    expect(readPage(JSON.stringify(PAGE))).toEqual({ page: { ...PAGE, page: 0 } });
  });

  it('reads the service, the slots and the cursor of a page', () => {
    const page = {
      ...PAGE,
      reason: 'scaled-away',
      pool: PROD,
      serviceId: 'web',
      slots: [[3, 9]],
      page: 4,
      cursor: '7',
    };
    expect(readPage(JSON.stringify(page))).toEqual({ page });
  });

  it('reads the message of the schedule, with its time filled in', () => {
    const sent = '{"apiVersion":"berth/v1","kind":"SweepPage","sweepId":"2026-03-01T03:17:00Z","reason":"schedule"}';
    expect(readPage(sent)).toMatchObject({ page: { sweepId: '2026-03-01T03:17:00Z', page: 0 } });
  });

  it('accepts a cursor with the longest possible DynamoDB key', () => {
    const slotKey = '\u0001'.repeat(2048);
    const cursor = JSON.stringify({ slotKey, taskId: '\u0001'.repeat(1024), serviceId: slotKey });
    expect(readPage(JSON.stringify({ ...PAGE, page: 4, cursor }))).toMatchObject({ page: { cursor } });
  });

  const REJECTED: readonly { what: string; body: string; says: RegExp }[] = [
    { what: 'nothing', body: '', says: /^not JSON: / },
    { what: 'no JSON', body: '{"apiVersion":', says: /^not JSON: / },
    { what: 'no object', body: '[]', says: /^not a page of a sweep: / },
    { what: 'a plan', body: JSON.stringify({ ...PAGE, kind: 'Plan' }), says: /kind: .*"SweepPage"/ },
    {
      what: 'a version to come',
      body: JSON.stringify({ ...PAGE, apiVersion: 'berth/v2' }),
      says: /apiVersion: .*"berth\/v1"/,
    },
    { what: 'an unknown reason', body: JSON.stringify({ ...PAGE, reason: 'whim' }), says: /reason: / },
    { what: 'no id', body: JSON.stringify({ ...PAGE, sweepId: '' }), says: /sweepId: / },
    { what: 'something unknown', body: JSON.stringify({ ...PAGE, force: true }), says: /force/ },
    { what: 'a page that is no number', body: JSON.stringify({ ...PAGE, page: '1' }), says: /page: / },
    {
      what: 'slots backwards',
      body: JSON.stringify({ ...PAGE, pool: PROD, serviceId: 'web', slots: [[9, 3]] }),
      says: /slots/,
    },
    { what: 'more than fits', body: ' '.repeat(PLATFORM.messageBytes + 1), says: /longer than 1 MiB/ },
  ];

  it.each(REJECTED)('rejects $what, with a reason', ({ body, says }) => {
    expect(readPage(body)).toEqual({ reason: expect.stringMatching(says) });
  });
});

describe('pageSizeFor', () => {
  it('halves the tasks of a page with each receive, down to ten', () => {
    expect([1, 2, 3, 4, 5, 6, 7, 8, 50].map(pageSizeFor)).toEqual([1000, 500, 250, 125, 62, 31, 15, 10, 10]);
  });
});
