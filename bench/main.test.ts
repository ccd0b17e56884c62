import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { TYPESCRIPT_FLAGS } from '../test/support/typescript-flags.ts';

const MAIN = fileURLToPath(new URL('main.ts', import.meta.url));

function bench(...args: readonly string[]): Promise<{ status: number | null; output: string; errors: string }> {
  return new Promise((resolve) => {
    const child = execFile(process.execPath, [...TYPESCRIPT_FLAGS, MAIN, ...args], (_error, output, errors) =>
      resolve({ status: child.exitCode, output, errors }),
    );
  });
}

describe('npm run bench', () => {
  it('rejects an unknown bench and names the known ones', async () => {
    const { status, output, errors } = await bench('pools', 'fast');
    expect(errors).toMatch(
      /^error: no bench fast; there are deciding, bundle, start, uncontended, latency, ports, rejected, full, environments, large, snapshot, push, pools, life, reports, input, reaper, services, .*scaler$/m,
    );
    expect({ status, output }).toEqual({ status: 2, output: '' });
  });

  it('rejects --draw without the bench that it draws', async () => {
    const { status, errors } = await bench('bundle', '--draw', 'page.html');
    expect(errors).toMatch(/^error: --draw draws what the bench reaper measures: name it too$/m);
    expect(status).toBe(2);
  });

  it('prints its help', async () => {
    const { status, output } = await bench('--help');
    expect(output).toMatch(/^Usage: npm run bench -- \[options\] \[BENCH\.\.\.\]/);
    expect(status).toBe(0);
  });
});
