import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { berthApp } from '../../infra/berth-app.ts';

test('"upgrading" pauses every mapping and schedule, and leaves out only the index by-service', {
  timeout: 60_000,
}, () => {
  const outdir = mkdtempSync(join(tmpdir(), 'berth-assembly-'));
  onTestFinished(() => rmSync(outdir, { recursive: true }));
  const deployment = { upgrading: true, clusters: [{ name: 'live', region: 'eu-central-1' }] };
  const { stacks } = berthApp({ outdir, deployment, checks: false }).synth();
  const resources = stacks.flatMap(({ template }) => Object.values(template.Resources));
  const all = (type: string, property: string) =>
    (resources as { Type: string; Properties: Record<string, unknown> }[])
      .filter(({ Type }) => Type === type)
      .flatMap(({ Properties }) => Properties[property] ?? 'unset');
  expect(all('AWS::Lambda::EventSourceMapping', 'Enabled')).toEqual([false, false, false, false]);
  expect(new Set(all('AWS::Scheduler::Schedule', 'State'))).toEqual(new Set(['DISABLED']));
  expect(all('AWS::DynamoDB::Table', 'GlobalSecondaryIndexes').filter((one) => one !== 'unset')).toMatchObject([
    { IndexName: 'by-node' },
  ]);
});
