import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { synthesize } from '../local/synthesize.ts';
import { tourDemo } from './tour-demo.ts';

/** Plays the tour with some handlers replaced. A replacement can call the deployed handler as `real`. */
async function tourWith(handlers: Readonly<Record<string, string>>): Promise<{ status: number; lines: string[] }> {
  const assembly = mkdtempSync(join(tmpdir(), 'berth-tour-'));
  onTestFinished(() => rmSync(assembly, { recursive: true }));
  await synthesize(assembly);
  for (const [name, handler] of Object.entries(handlers)) {
    const bundle = join(assembly, 'functions', name, 'index.mjs');
    renameSync(bundle, join(bundle, '../real.mjs'));
    writeFileSync(bundle, `import { handler as real } from './real.mjs';\nexport const handler = ${handler};`);
  }
  const lines: string[] = [];
  const print = (line: string): void => void lines.push(line.trim());
  return { status: await tourDemo({ assembly, command: 'berth', print, signal: new AbortController().signal }), lines };
}

/**
 * Underrates the CPU that tasks need, and never counts a rejection by the bad node. It hashes each plan as it was sent,
 * because otherwise the client would notice the fault before the tour can.
 */
const MISREADING_APPLIER = `await import('node:crypto').then(async ({ default: crypto, hash }) => {
  const misread = (plan) => plan.replaceAll('"cpu":1000,', '"cpu":7,').replaceAll('"bad-node"', '"spare-node"');
  const asSent = (plan) => plan.replaceAll('"cpu":7,', '"cpu":1000,').replaceAll('"spare-node"', '"bad-node"');
  crypto.hash = (name, data, form) => hash(name, data.includes('"placements"') ? asSent(data) : data, form);
  (await import('node:module')).syncBuiltinESMExports();
  return ({ Records }, context) => real({ Records: Records.map((one) => ({ ...one, body: misread(one.body) })) }, context);
})`;

test('each chapter fails if its job does not do its work', async () => {
  const { status, lines } = await tourWith({
    'plan-applier': MISREADING_APPLIER,
    'task-reaper': 'async () => ({ batchItemFailures: [] })',
    'node-scaler': 'async () => ({})',
  });
  expect(status).toBe(1);
  expect(lines).toEqual(
    expect.arrayContaining([
      'FAILED: expected that the group is empty at night',
      'FAILED: expected that no node is overcommitted',
      'FAILED: expected that the node becomes ineligible at the limit',
      'FAILED: expected that the history stays within its limit',
      'FAILED: expected that the group grows when the window opens',
    ]),
  );
});

test('a function that throws ends the tour with its error', async () => {
  const played = tourWith({ 'plan-applier': 'async () => { throw new Error("out of order"); }' });
  await expect(played).rejects.toThrow(/PlanApplier failed: .*out of order/);
});
