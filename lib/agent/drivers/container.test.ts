import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { containerDriver } from './container.ts';
import type { DriverDependencies, Launch } from './driver.ts';
import { EngineConnection } from './engine/connection.ts';
import { EngineDriver } from './engine/driver.ts';

it('the driver reports when the image is pulled, so that the old task can stop while the new container is created', async () => {
  const stateDir = mkdtempSync(join(tmpdir(), 'berth-agent-test-'));
  onTestFinished(() => {
    vi.restoreAllMocks();
    rmSync(stateDir, { recursive: true });
  });
  vi.spyOn(EngineConnection.prototype, 'negotiateVersion').mockResolvedValue();
  vi.spyOn(EngineDriver.prototype, 'prepare').mockImplementation(async (_launch, _signal, onImage) => {
    onImage?.();
    return {};
  });
  const driver = containerDriver({ runtime: 'unused', options: { pool: 'prod', stateDir } } as DriverDependencies);
  const onImage = vi.fn();
  await driver.prepare({} as Launch, new AbortController().signal, onImage);
  driver.close();
  expect(onImage).toHaveBeenCalledOnce();
});
