import { expect, it } from 'vitest';
import type { EpochMs } from '../time.ts';
import { readReportMessage } from './report-message.ts';

const END = { kind: 'task', serviceId: 'job', taskId: 't', state: 'failed' };

function read(fields: object, before = '') {
  const body = before + JSON.stringify({ pool: 'p', nodeId: 'n1', ...fields });
  const message = readReportMessage({ messageId: 'm', sender: 's', sentAt: 1 as EpochMs, body });
  return 'code' in message ? message.reason : [...message.reports.map(({ report }) => report), ...message.invalid];
}

it.each([
  [{ message: 'x'.repeat(401) }, { message: `${'x'.repeat(399)}…` }],
  [{ message: '😀'.repeat(400) }, { message: '😀'.repeat(400) }],
  [{ message: 'a\uD800' }, { message: 'a\uFFFD' }],
  [{ message: null, reportedAt: null, slot: null }, {}],
  [{ message: { text: 'x' }, reportedAt: 'yesterday' }, {}],
  [{ reportedAt: 1798200378330.6 }, { reportedAt: 1798200378331 }],
  [{ reportedAt: 1.8e18 }, {}],
  [{ ranSeconds: 29.6 }, { ranSeconds: 30 }],
  [{ ranSeconds: -3 }, {}],
  [{ ranSeconds: '30s' }, {}],
  [{ reportedAt: -1, signal: 3 }, {}],
  [{ endsAs: 'soon' }, {}],
  [{ exitCode: 3 }, { exitCode: 3 }],
  [{ exitCode: 'three' }, {}],
])('an end counts in spite of a field that decides nothing (%#)', (fields, kept) => {
  expect(read({ reports: [{ ...END, ...fields }] })).toStrictEqual([{ ...END, ...kept }]);
});

it('null is a field left out, and a message may have unknown fields and a byte order mark', () => {
  expect(read({ reports: null, apiVersion: null, agentVersion: 3 }, '\uFEFF')).toEqual([]);
  const nulls = { kind: 'registration', capacity: { cpu: 1 }, labels: null, cores: null, maxTasks: null };
  expect(read({ reports: [nulls] })).toMatchObject([{ kind: 'registration', cores: [] }]);
});

it('what decides something is not guessed', () => {
  expect(read({ report: [END] })).toContain('report: unknown field');
  const reports = [
    { ...END, state: 'dead' },
    { ...END, slot: 1.5 },
    { kind: 'registration', capacity: {}, maxTask: 1 },
  ];
  expect(read({ reports })).toMatchObject(Array(3).fill({ code: 'invalid' }));
});

it('an end in the wrong place is no heartbeat, and an unknown field with a kind costs no heartbeat', () => {
  const { kind: _kind, ...bare } = END;
  expect(read(bare)).toContain('unknown field');
  expect(read({ tasks: [bare] })).toContain('tasks: unknown field');
  expect(read({ reports: [], Reports: [END] })).toContain('Reports: unknown field');
  expect(read({ host: { kind: 'vm' } })).toEqual([]);
});
