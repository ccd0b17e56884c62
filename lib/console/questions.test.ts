import { expect, it } from 'vitest';
import type { Berth } from '../client/index.ts';
import { QUESTIONS } from './questions.ts';

const why = async () => ({ next: ['berth status'] });
const berth = {
  status: async () => ({
    groups: [],
    unread: [],
    problems: [{ next: 'berth status' }, { next: 'berth --version' }, { next: 'aws sqs help' }],
  }),
  explainNode: why,
  explainService: why,
  quarantine: { list: async () => [{ messageId: 'm' }] },
} as unknown as Berth;

it.each([
  [
    'status',
    { problems: [{ next: 'berth status --prefix Live' }, { next: 'berth --version' }, { next: 'aws sqs help' }] },
  ],
  ['whyNode', { next: ['berth status --prefix Live'] }],
  ['whyService', { next: ['berth status --prefix Live'] }],
  ['quarantine', [{ next: 'berth quarantine show m --prefix Live' }]],
] as const)("the commands that %s offers reach the console's deployment", async (name, answer) => {
  const read = (prefix?: string) => QUESTIONS[name].read(berth, {}, { now: 0, prefix });
  expect(await read('Live')).toMatchObject(answer);
  expect(JSON.stringify(await read())).not.toContain('--prefix');
});

it.each([
  ['status', { kind: 'pools' }, {}, 'rejected'],
  ['status', { kind: 'pools' }, { problems: [{ next: 'berth migrate' }] }, 'fulfilled'],
  ['status', { kind: 'pools' }, { groups: [{ group: 'game' }] }, 'fulfilled'],
  ['status', { kind: 'queue' }, {}, 'fulfilled'],
  ['groups', { kind: 'groups' }, {}, 'rejected'],
  ['groups', { kind: 'groups', cut: true }, {}, 'fulfilled'],
  ['groups', { kind: 'groups' }, { groups: [{ group: 'game' }] }, 'fulfilled'],
] as const)('%s without %j and with %j is %s', async (name, part, rest, outcome) => {
  const answer = async () => ({
    groups: [],
    problems: [],
    unread: [{ ...part, what: 'it', reason: 'refused' }],
    ...rest,
  });
  const client = { status: answer, nodeGroups: answer } as unknown as Berth;
  const [settled] = await Promise.allSettled([QUESTIONS[name].read(client, {}, { now: 0, prefix: undefined })]);
  expect(settled.status).toBe(outcome);
});
