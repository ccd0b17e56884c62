import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { AutoScalingClient, CompleteLifecycleActionCommand } from '@aws-sdk/client-auto-scaling';
import { mockClient } from 'aws-sdk-client-mock';
import { build } from 'esbuild';
import { expect, it, onTestFinished, vi } from 'vitest';
import { fromPackageRoot } from '../../lib/installation/root.ts';
import { startBerthBed } from '../beds/berth.ts';

/** The function as the app bundles it, with this checkout as the package `berth`. The SDK stays that of the test. */
async function bundledFunction() {
  const folder = mkdtempSync(fromPackageRoot('node_modules/.leave-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const outfile = join(folder, 'leave.mjs');
  await build({
    entryPoints: [fromPackageRoot('examples/cdk/leave.mjs')],
    alias: { berth: fromPackageRoot('lib/client/index.ts') },
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    outfile,
  });
  return import(outfile);
}

it('the function of examples/cdk lets a machine end once its tasks have left, and then removes its node', async () => {
  const bed = await startBerthBed();
  const autoScaling = mockClient(AutoScalingClient);
  onTestFinished(async () => {
    autoScaling.restore();
    vi.unstubAllEnvs();
    await bed.stop();
  });
  for (const [name, value] of Object.entries({ ...bed.env, POOL: 'prod' })) vi.stubEnv(name, value);
  const { handler } = await bundledFunction();
  const tell = (type: string) =>
    handler({ 'detail-type': type, detail: { EC2InstanceId: 'i-1' } }, { getRemainingTimeInMillis: () => 900_000 });
  const task = { taskId: 't', serviceId: 'web', slot: 1, nodeId: 'i-1' };
  await bed.berth.registerPool({ pool: 'prod' });
  await bed.berth.registerNode({ pool: 'prod', nodeId: 'i-1', capacity: {} });
  await bed.berth.push({ planId: 'p', pool: 'prod', placements: [task] });
  await bed.applyWaiting();

  const leaving = tell('EC2 Instance-terminate Lifecycle Action');
  await expect.poll(async () => (await bed.berth.node('prod', 'i-1')).account.drain).toBe(true);
  await bed.berth.tasksByNode('prod', 'i-1');
  expect(autoScaling.calls()).toEqual([]);
  await bed.reportTask({ pool: 'prod', ...task }, { state: 'shutdown' });
  await leaving;
  expect(autoScaling.commandCalls(CompleteLifecycleActionCommand, { InstanceId: 'i-1' })).toHaveLength(1);
  for (const _twice of [1, 2]) await tell('EC2 Instance Terminate Successful');
  expect((await bed.berth.snapshot('prod')).nodes).toEqual([]);
});
