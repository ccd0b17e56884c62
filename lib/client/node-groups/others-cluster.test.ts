import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { BadInputError } from '../../input/bytes.ts';
import type { ClusterSettings } from '../../node-scaler/clusters/cluster-settings.ts';
import { scalerKey } from '../../store/keys.ts';
import type { ClusterOptions } from '../answers/groups/clusters.ts';
import type { Connection, Env } from '../connection.ts';
import { refuseOthersCluster } from './others-cluster.ts';

const LIVE: ClusterSettings = { name: 'live', region: 'eu-central-1', groups: [], pools: [] };
const LIVE_ARN = 'arn:aws:eks:eu-central-1:123456789012:cluster/live';
const OF_VARIABLE = { BERTH_CLUSTERS: JSON.stringify([{ name: LIVE.name, region: LIVE.region }]) };
const NO_TABLE = Object.assign(new Error('no such table'), { name: 'ResourceNotFoundException' });

function kubeconfigOf(...names: string[]): string {
  const folder = mkdtempSync(join(tmpdir(), 'berth-others-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'kubeconfig');
  writeFileSync(file, JSON.stringify({ clusters: names.map((name) => ({ name })) }));
  return file;
}

/**
 * Checks a change of `LIVE` with `--prefix Staging`, and returns the refusal or the warnings. `ticked` is the cluster in that
 * deployment's table, or the error of reading it.
 */
async function check(ticked: string | Error, options: ClusterOptions, terminal: Env = {}): Promise<unknown> {
  const send = async (): Promise<object> => {
    if (ticked instanceof Error) throw ticked;
    return { Items: [{ pool: scalerKey(ticked), lastTick: 1 }] };
  };
  const warnings: string[] = [];
  const connection = { dynamo: { send }, onWarning: (text: string) => warnings.push(text) } as unknown as Connection;
  const env = { ...terminal, BERTH_TABLE_SCALER: 'Staging-Scaler' };
  const run = { connection, env, io: { env: terminal, err: () => undefined, input: {} } };
  return refuseOthersCluster(run, LIVE, { prefix: 'Staging', ...options }).then(
    () => warnings,
    (error: unknown) => (error instanceof BadInputError ? error.message : error),
  );
}

it("refuses a kubeconfig's current context unless the deployment works on its cluster", async () => {
  const kubeconfig = kubeconfigOf(LIVE_ARN);
  expect(await check('us-east-1/staging', { kubeconfig })).toBe(
    `nothing was changed: the current context of ${kubeconfig} is for eu-central-1/live, but deployment Staging works on us-east-1/staging; select one with --context`,
  );
  expect(await check('eu-central-1/live', { kubeconfig })).toEqual([]);
});

it('accepts a context that the user has named', async () => {
  expect(await check('us-east-1/staging', { kubeconfig: kubeconfigOf(LIVE_ARN), context: 'live' })).toEqual([]);
});

it('needs --context if the kubeconfig has a cluster of that name and region in a second account', async () => {
  const kubeconfig = kubeconfigOf(LIVE_ARN, 'arn:aws:eks:eu-central-1:210987654321:cluster/live');
  expect(await check('eu-central-1/live', { kubeconfig })).toBe(
    `nothing was changed: ${kubeconfig} has eu-central-1/live in several accounts; select one with --context`,
  );
  expect(await check('eu-central-1/live', { kubeconfig, context: 'live' })).toEqual([]);
});

it.each(['arn:aws:eks:us-east-1:210987654321:cluster/live', 'arn:aws:eks:eu-central-1:210987654321:cluster/live-2'])(
  'does not take %s for the same cluster',
  async (other) => {
    expect(await check('eu-central-1/live', { kubeconfig: kubeconfigOf(LIVE_ARN, other) })).toEqual([]);
  },
);

it("refuses the variable's cluster if the prefix names no deployment", async () => {
  expect(await check(NO_TABLE, {}, OF_VARIABLE)).toMatch(/^nothing was changed: there is no deployment Staging /);
});

it('only warns if the table is denied, or may be in another account than the credentials of a kubeconfig', async () => {
  const warning = 'the clusters of deployment Staging were not checked';
  expect(await check(new Error('denied'), {}, OF_VARIABLE)).toEqual([`${warning}: denied`]);
  expect(await check(NO_TABLE, { kubeconfig: kubeconfigOf(LIVE_ARN) })).toEqual([`${warning}: no such table`]);
});
