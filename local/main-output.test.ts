import { expect, test } from 'vitest';
import { summary } from './main-output.ts';

const STARTED = {
  endpoints: { dynamodb: 'http://127.0.0.1:1', sqs: 'http://127.0.0.1:2' },
  queues: new Map(),
  eventSources: { all: [] },
  dataDir: undefined,
  foreign: {},
  env: { NAME: 'value' },
};
const IN_MEMORY = 'in memory, lost on exit (keep it with --data DIR)';
const DYNAMODB = 'http://127.0.0.1:8000';
const SQS = 'http://127.0.0.1:9324';

test.each([
  { with: {}, state: IN_MEMORY },
  { with: { dataDir: '/data' }, state: '/data' },
  {
    with: { foreign: { dynamodb: DYNAMODB, sqs: SQS } },
    state: `tables at ${DYNAMODB} (AWS_ENDPOINT_URL_DYNAMODB); queues at ${SQS} (AWS_ENDPOINT_URL_SQS)`,
  },
  {
    with: { foreign: { dynamodb: DYNAMODB } },
    state: `tables at ${DYNAMODB} (AWS_ENDPOINT_URL_DYNAMODB); queues ${IN_MEMORY}`,
  },
  {
    with: { dataDir: '/data', foreign: { sqs: SQS } },
    state: `tables /data; queues at ${SQS} (AWS_ENDPOINT_URL_SQS)`,
  },
])('the summary of an engine with $with says that its state is $state', ({ with: options, state }) => {
  expect(summary({ ...STARTED, ...options }, {}).split('\n')).toContain(`State      ${state}`);
});

test.each([
  { env: 'berth.env', command: '. ./berth.env' },
  { env: '/tmp/berth.env', command: '. /tmp/berth.env' },
  { env: 'my files/berth.env', command: ". 'my files/berth.env'" },
])('the summary says that a shell reads the variables in $env by: $command', ({ env, command }) => {
  expect(summary(STARTED, { env }).split('\n')).toContain(`For clients, run: ${command}`);
});

test('the summary of --dev lists no queues or functions, and ends with the console and what to try', () => {
  const text = summary(STARTED, { env: 'berth.env', agents: '/agents', console: 'http://127.0.0.1:3' });
  expect(text).not.toMatch(/Queues|Functions/);
  expect(text).toMatch(/State .*The console is at .*berth apply .* --pool dev\n\nPress Ctrl-C to stop\.$/s);
});

test('the summary of a cluster without Agones suggests sleep and wake, which leave the nights as they are', () => {
  const text = summary(STARTED, { kubeconfig: 'kubeconfig.yaml', agones: false });
  expect(text).toContain('berth scaler sleep office-hours\n  berth scaler wake office-hours');
  expect(text).not.toContain('--replicas');
});
