import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { templateSchema } from '../../../model/template.ts';
import type { Launch } from '../driver.ts';
import { runCheck } from './check.ts';
import { EngineConnection } from './connection.ts';

it.each([false, true])(
  'a health check times out if Docker never responds to its start (with output: %s)',
  async (wantsOutput) => {
    const dir = mkdtempSync(join(tmpdir(), 'berth-agent-test-'));
    writeFileSync(join(dir, 'docker'), '#!/bin/sh\nexec cat >/dev/null\n', { mode: 0o700 });
    const engine = new EngineConnection(join(dir, 'docker'));
    onTestFinished(() => {
      vi.useRealTimers();
      engine.close();
      rmSync(dir, { recursive: true });
    });
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    vi.spyOn(engine, 'json').mockResolvedValueOnce({ Id: 'check' });
    const launch = { name: 'web', template: templateSchema.parse({ healthcheck: { command: ['true'] } }) } as Launch;
    const onError = vi.fn();
    runCheck(engine, launch, { wantsOutput, signal: new AbortController().signal }).catch(onError);
    await vi.advanceTimersByTimeAsync(180_000);
    expect(onError).toHaveBeenCalledWith(expect.objectContaining({ name: 'TimeoutError' }));
  },
);
