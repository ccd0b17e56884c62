import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { PACKAGE_ROOT } from '../../lib/installation/root.ts';
import manifest from '../../package.json' with { type: 'json' };
import { runIn } from './packed.ts';
import { INSTALL_FROM_GIT } from './typed.ts';

it('the first steps install Berth from a git URL', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'berth-from-git-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const script = `${INSTALL_FROM_GIT.replace('/path/to/berth', () => `"${PACKAGE_ROOT}"`)}\nberth --version`;
  const printed = await runIn(folder, ['sh', '-ec', script], { npm_config_prefer_offline: 'true' });
  expect(printed.trim().split('\n').at(-1)).toBe(manifest.version);
});
