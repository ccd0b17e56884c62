import { readdirSync, readFileSync } from 'node:fs';
import { SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { withMissingPermissions } from '../../lib/client/answers/status/missing-permissions.ts';
import { configOf } from '../../lib/client/connection.ts';
import { queueUrlOf } from '../../lib/client/queue-url.ts';
import { type GroupEngine, startGroupEngine } from '../agent-groups/engine-bed.ts';
import { envWith } from '../beds/exercise.ts';
import { berthCommand } from '../support/command.ts';
import { policyFile } from './policies.ts';

/** Finds the commands that `berth status` can suggest in the sources of its messages, and tries them as an operator. */

const FOLDERS = [
  'lib/client/answers/status',
  'lib/client/answers/why',
  'lib/client/agent-groups',
  'lib/agent-groups',
  'lib/node-scaler',
  'lib/providers',
  'lib/scheduler',
  'infra/constructs/monitoring',
];
/** The files that `grantOperator` grants. */
const OPERATOR = ['operator', 'scaler-operator', 'doctor'];

/** Without comments, and with commands that are built from words, as in `berth('node', 'list')`, written out. */
const SOURCES = FOLDERS.flatMap((folder) => readdirSync(folder, { recursive: true }).map((file) => `${folder}/${file}`))
  .filter((path) => /(?<!\.test)\.ts$/.test(path))
  .map((path) => readFileSync(path, 'utf8'))
  .join('\n')
  .replace(/^\s*(\/\/|\/?\*).*$/gm, '')
  .replace(/\bberth\('([a-z-]+)'(?:, '([a-z-]+)')?/g, 'berth $1 $2');

const found = (pattern: RegExp, text = SOURCES): string[] => [...new Set(text.match(pattern))].sort();
const COMMANDS = found(
  /(?<=^command berth )[a-z][a-z-]*( [a-z][a-z-]*)?/gm,
  readFileSync('test/upgrade/surface.txt', 'utf8'),
);
const SUGGESTED = COMMANDS.filter(
  (command) =>
    new RegExp(`berth ${command}\\b`).test(SOURCES) && !COMMANDS.some((one) => one.startsWith(`${command} `)),
);

/** The arguments of the commands that need some. */
const ARGUMENTS: Readonly<Record<string, string>> = {
  apply: '-f - --pool prod --detach',
  logs: 's_web',
  'node drain': 'n1 off',
  'node eligibility': 'n1 eligible',
  'node remove': 'n2',
  'node show': 'n1',
  'plan show': 'p1',
  'pool set': 'prod --heartbeat 90',
  'reports redrive': '--all',
  'scaler hold': 'n1',
  'scaler override': 'workers --replicas 0 --for 1h',
  'scaler pause': 'workers',
  'scaler resume': 'workers',
  'service restart': 's_web --detach',
  'service rollback': 's_web --detach',
  'service show': 's_web',
  'task history': 's_web#1',
  'task show': 't1',
  'volume forget': 's_data',
  why: 's_web',
};
const FILE = 'name: s\nservices: { web: { image: web, deploy: { replicas: 0 } } }';

let bed: GroupEngine;
let operator: ReturnType<typeof envWith>;
const run = (command: string, env = operator) =>
  berthCommand({ ...env, BERTH_POOL: 'prod' }, `${command} ${ARGUMENTS[command] ?? ''}`.trim().split(' '), FILE);
const noteOn = (next: string): string =>
  withMissingPermissions({ code: 'any', subject: { kind: 'deployment' }, message: '', next }).message;

beforeAll(async () => {
  bed = await startGroupEngine(1);
  operator = envWith(bed.engine, ...OPERATOR);
  for (const nodeId of ['n1', 'n2']) await bed.berth.registerNode({ pool: 'prod', nodeId, capacity: {} });
  await bed.tick();
  expect(await run('apply')).toMatchObject({ status: 0 });
});
afterAll(() => bed?.stop());

const DENIED = /AccessDenied|not authorized/;

test('the search finds commands, and the engine denies what a policy lacks', async () => {
  expect(SUGGESTED).toEqual(expect.arrayContaining(['migrate', 'node list', 'scaler hold', 'sweep']));
  expect((await run('sweep', envWith(bed.engine, 'viewer'))).err).toMatch(DENIED);
});

// The agent has a policy of its own.
test.each(SUGGESTED.filter((command) => command !== 'agent' && noteOn(`berth ${command}`) === ''))(
  'an operator may run berth %s',
  async (command) => {
    const { out, err } = await run(command);
    expect(err, 'add its arguments to ARGUMENTS').not.toMatch(
      /missing required|required option|unknown option|too many arg/,
    );
    expect(out + err).not.toMatch(DENIED);
  },
);

test.each(found(/\baws [a-z\d]+ [a-z][a-z-]+/g))('an operator may run %s, or is told the permission', (command) => {
  const [, service, operation] = command.replace('tail', 'filter-log-events').replaceAll('-', '').split(' ');
  const action = `${service}:${operation}`;
  const isAllowed = OPERATOR.flatMap((name) => policyFile(name).Statement)
    .filter(({ Resource }) => /(^|:)\*$/.test(String(Resource)))
    .some(({ Action }) => [Action].flat().some((one) => one.toLowerCase() === action));
  expect(noteOn(command).toLowerCase()).toEqual(isAllowed ? '' : expect.stringContaining(action));
});

test('status prints the missing permission with the suggestion', async () => {
  const { env } = bed.engine;
  const sqs = new SQSClient(configOf(env, env.AWS_ENDPOINT_URL_SQS));
  onTestFinished(() => sqs.destroy());
  await sqs.send(new SendMessageCommand({ QueueUrl: queueUrlOf(env, 'schedulerFailures'), MessageBody: '{}' }));
  expect((await run('status')).out).toMatch(/sqs:PurgeQueue\.\s.*aws sqs purge-queue/);
});
