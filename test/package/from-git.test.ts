import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { PACKAGE_ROOT } from '../../lib/installation/root.ts';
import manifest from '../../package.json' with { type: 'json' };
import { runIn } from './packed.ts';
import { INSTALL_FROM_GIT } from './typed.ts';

// npm installs all tools and builds everything, with its share of two busy cores.
it('the first steps install Berth from a git URL', { timeout: 1_200_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'berth-from-git-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const script = `${INSTALL_FROM_GIT.replace('/path/to/berth', () => `"${PACKAGE_ROOT}"`)}\nberth --version`;
  const printed = await runIn(folder, ['sh', '-ec', script], {
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
  });
  expect(printed.trim().split('\n').at(-1)).toBe(manifest.version);
});
