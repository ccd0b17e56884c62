import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { afterAll, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { type SimulatedEks, startSimulatedEks } from '../../sim/eks/simulated-eks.ts';
import { type BerthBed, startBerthBed } from '../../test/beds/berth.ts';
import { berthCommand } from '../../test/support/command.ts';
import { placed, reported } from '../../test/support/running.ts';
import { RUN_SEED, sized } from '../../test/support/tries.ts';
import { readDefinition } from '../client/stored/definitions.ts';
import { openApi } from '../console/api.ts';
import { AGENT_GROUP_TAG, AGENTS_CLUSTER } from '../model/agent-group.ts';
import { evalIdOf } from '../model/definition.ts';
import type { ServiceRef } from '../model/task.ts';
import { declareAgentGroup } from '../store/agent-group-items.ts';
import { CLUSTERS_ENV } from '../store/tables.ts';
import { systemClock } from '../time.ts';
import { logAdvice } from './doctor/log-groups.ts';

/** Runs a command to learn its kinds of requests, such as `Query Berth-Tasks`, and then again while each kind fails. */

let bed: BerthBed;
let outside: SimulatedEks;
beforeAll(async () => {
  bed = await startBerthBed('Berth');
  await bed.berth.registerPool({ pool: 'prod', shards: 1, settings: { heartbeatSeconds: 3_600 } });
  await bed.berth.registerNode({ pool: 'prod', nodeId: 'n1', capacity: { cpu: 1000 } });
  await reported(bed, await placed(bed, { taskId: 'web-a', slot: 1, nodeId: 'n1' }), 'failed');
  await define('api');
  outside = await startSimulatedEks({ clock: systemClock, dynamics: false });
  outside.groups.add({ name: 'asg', max: 2, tags: { [AGENT_GROUP_TAG]: 'Berth' }, newInstancesProtected: true });
  const machine = { capacity: { cpu: 1000 }, labels: {} };
  await declareAgentGroup(
    { dynamo: bed.connection.dynamo, table: bed.connection.schedulerTable() },
    { name: 'workers', pool: 'prod', autoScalingGroup: 'asg', release: 'r1', machine, spec: {} },
    systemClock(),
  );
});
afterAll(() => Promise.all([bed.stop(), outside.close()]));

const refOf = (serviceId: string) => ({ pool: 'prod', serviceId }) as ServiceRef;
const define = (serviceId: string) => bed.berth.apply('prod', [{ serviceId, template: { image: 'a' } }]);

/** The answers of the services that the bed lacks. */
const ANSWERS: Readonly<Record<string, object>> = {
  DescribeAlarms: { MetricAlarms: [] },
  DescribeEventBus: {},
  DescribeStackResources: { StackResources: [{ StackName: 'Mine' }] },
  ListStacks: { StackSummaries: [{ StackName: 'Mine', StackStatus: 'CREATE_COMPLETE' }] },
  ListEventSourceMappings: { EventSourceMappings: [] },
};

const FILE =
  'services: { a: { image: b }, b: { image: b, depends_on: { a: { condition: service_started, restart: true } } } }';

let onRequest: ((kind: string) => void) | undefined;
beforeEach(() => {
  // Retries do not pause.
  vi.spyOn(Math, 'random').mockReturnValue(0);
  const everyClient: DynamoDBClient = Object.getPrototypeOf(DynamoDBClient.prototype);
  const { send } = everyClient;
  vi.spyOn(everyClient, 'send').mockImplementation(function (this: DynamoDBClient, ...given) {
    this.middlewareStack.add(
      (next, { commandName = '' }) =>
        async (args) => {
          const { TableName, IndexName, QueueUrl, QueueName, RequestItems = {} } = args.input as Record<string, string>;
          const action = commandName.replace(/Command$/, '');
          const targets = [TableName, IndexName, QueueName, QueueUrl?.split('/').at(-1), ...Object.keys(RequestItems)];
          onRequest?.([action, ...targets].filter(Boolean).join(' '));
          return ANSWERS[action] ? { output: { ...ANSWERS[action], $metadata: {} }, response: {} } : next(args);
        },
      { step: 'initialize', priority: 'low', name: 'refusals', override: true },
    );
    return send.apply(this, given);
  });
});

async function run(line: string, watch: (kind: string) => void) {
  const env = {
    ...bed.env,
    AWS_ENDPOINT_URL: bed.database.url,
    AWS_ENDPOINT_URL_CLOUDWATCH: bed.database.url,
    AWS_ENDPOINT_URL_EKS: outside.endpoints.eks,
    AWS_ENDPOINT_URL_AUTO_SCALING: outside.endpoints.autoScaling,
    [CLUSTERS_ENV]: JSON.stringify([
      { name: 'game', region: 'us-east-1' },
      { ...AGENTS_CLUSTER, pools: ['prod'] },
    ]),
  };
  onRequest = watch;
  const answer = await berthCommand(env, [...line.split(' '), '--prefix=Berth'], FILE);
  onRequest = undefined;
  return answer;
}

const refusing = (refused: string, name: string) => (kind: string) => {
  if (kind !== refused) return;
  // As in AWS, only a denial says which request it is about.
  const message = name === 'ThrottlingException' ? 'Rate exceeded' : `not authorized to perform ${kind}`;
  throw Object.assign(new Error(message), { name });
};

const CAUSES = {
  AccessDeniedException: /not authorized to perform|allow (dynamodb|sqs|lambda|reading)|is denied/,
  ThrottlingException: /kept throttling \w+|(warning:|not read:|not be read:|unread|cannot read) .*Rate exceeded/,
};

interface Case {
  /** `NAME` is a new name for each run. */
  readonly line: string;
  readonly prepare?: (name: string) => Promise<unknown>;
  /** The output by which the command claims a change, and whether the change was made. */
  readonly claim?: readonly [RegExp, (name: string) => Promise<boolean>];
}

const definitionOf = (name: string) => readDefinition(bed.connection, refOf(`${name}_a`));
const prepare = (name: string) => define(`${name}_a`);
const REMOVED: Case['claim'] = [
  /^removed|nothing to remove/,
  async (name) => (await definitionOf(name))?.removed === true,
];
const APPLY = 'apply -f - --stack NAME --pool prod';

const CASES: readonly Case[] = [
  ...['status', 'doctor', 'why n1', 'why web', 'why api', 'why web-a', 'why prod', 'why workers', 'why nothing'].map(
    (line) => ({
      line,
    }),
  ),
  { line: 'service remove NAME --pool prod' },
  { line: 'service remove NAME_a --pool prod', prepare, claim: REMOVED },
  {
    line: 'stack remove NAME --pool prod',
    prepare: (stack) => bed.berth.apply('prod', [{ serviceId: `${stack}_a`, stack, template: { image: 'a' } }]),
    claim: REMOVED,
  },
  { line: 'service remove NAME_a', prepare, claim: REMOVED },
  { line: `${APPLY} --timeout 0`, claim: [/: create/, async (name) => (await definitionOf(name))?.run === 1] },
  {
    line: `${APPLY} --detach --prune`,
    prepare,
    claim: [/: update/, async (name) => (await definitionOf(name))?.run === 2],
  },
];

let runs = 0;

it.each(CASES)(
  'berth $line gives the right result, or names what it could not do',
  async ({ line, prepare, claim }) => {
    const attempt = async (watch: (kind: string) => void) => {
      const name = `s${runs++}`;
      await prepare?.(name);
      const { status, out, err } = await run(line.replace('NAME', name), watch);
      // An ordered release prints its plan first.
      const isTakenBack = err.includes(`not applied: ${name}_a`);
      const isFalse = claim?.[0].test(out) === true && !isTakenBack && !(await claim[1](name));
      return { status, isFalse, out, text: (out + err).replaceAll(name, 'NAME').replace(/\d+ (s|min)\b/g, 'a time') };
    };
    const kinds = new Set<string>();
    const sound = await attempt((kind) => kinds.add(kind));
    expect(kinds.size).toBeGreaterThan(3);
    expect(sound).toMatchObject({ isFalse: false, out: expect.stringMatching(claim?.[0] ?? /^/) });
    for (const [turn, [error, cause]] of Object.entries(CAUSES).entries()) {
      expect(sound.text).not.toMatch(cause);
      // Every kind fails in one of the two ways, and in both at full size.
      for (const kind of [...kinds].sort().filter((_, at) => sized((at + RUN_SEED) % 2 === turn, true))) {
        const { status, text, isFalse } = await attempt(refusing(kind, error));
        const about = `${error} of ${kind}`;
        // Queries take the place of this scan.
        if (about === 'AccessDeniedException of Scan Berth-Nodes')
          expect.soft([status, text]).toEqual([sound.status, sound.text]);
        else expect.soft(text, about).toMatch(cause);
        expect.soft(isFalse, about).toBe(false);
        expect.soft(text, about).not.toContain('All is well');
        const warnings = text.match(/^warning: .*/gm) ?? [];
        expect.soft(warnings, about).toEqual([...new Set(warnings)]);
      }
    }
  },
);

it("a role that may not read definitions removes a worker's service, but not one that the scheduler runs", async () => {
  const placements = [{ taskId: 'api-a', serviceId: 'api', slot: 1, nodeId: 'n1' }];
  await bed.berth.push({ planId: 'of-api', pool: 'prod', evalId: evalIdOf(refOf('api')), placements });
  await bed.applyWaiting();
  const denial = refusing('BatchGetItem Berth-Scheduler', 'AccessDeniedException');
  expect(await run('service remove web', denial)).toMatchObject({ status: 0 });
  expect(await run('service remove api', denial)).toMatchObject({
    status: 1,
    err: expect.stringContaining('was not removed'),
  });
  const { removedServices = [] } = await bed.berth.pool('prod');
  expect(['web', 'api'].filter((name) => removedServices.some((one) => one === name))).toEqual(['web']);
});

it('apply --prune says why it could not count, even if the next request succeeds', async () => {
  let queries = 0;
  const refuse = refusing('Query Berth-Scheduler', 'AccessDeniedException');
  const { status, err } = await run(
    `${APPLY} --prune --dry-run`,
    (kind) => kind === 'Query Berth-Scheduler' && queries++ === 0 && refuse(kind),
  );
  expect([status, err]).toEqual([0, expect.stringMatching(/could not be counted.*not authorized/)]);
});

it('the doctor says why it does not know a log group', async () => {
  const onWarning = vi.fn();
  onRequest = refusing('DescribeStackResources', 'AccessDeniedException');
  await logAdvice(
    {
      AWS_REGION: 'us-east-1',
      AWS_ACCESS_KEY_ID: 'a',
      AWS_SECRET_ACCESS_KEY: 'b',
      AWS_ENDPOINT_URL_CLOUDFORMATION: bed.database.url,
    },
    'f',
    { onWarning },
  );
  onRequest = undefined;
  expect(onWarning).toHaveBeenCalledWith(expect.stringMatching(/log group of f.*not authorized/));
});

it('the console sends a warning with each answer that it affects, and prints it once', async () => {
  const onWarning = vi.fn();
  const api = openApi({ env: bed.env, explain: String, onWarning });
  onRequest = refusing('Query Berth-Scheduler', 'AccessDeniedException');
  for (const service of ['web', 'web#1']) {
    const ask = () => api.answer('whyService', new URLSearchParams({ pool: 'prod', service }));
    await expect.poll(ask).toMatchObject({ warnings: [expect.stringContaining('not authorized')] });
  }
  onRequest = undefined;
  api.close();
  expect(onWarning).toHaveBeenCalledOnce();
});
