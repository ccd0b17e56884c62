import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { blockWith } from '../support/code-blocks.ts';
import { NightBed } from './bed.ts';
import { MADE_UP } from './cases/apps.ts';
import type { App } from './night.ts';

const PAGE = 'docs/several-groups.md';

it("the check accepts the guide's object, and finds no problem if the pods have its selectors", async () => {
  const [staysUp, sleeps] = parseAllDocuments(blockWith(PAGE, 'yaml', 'nodeSelector')).map(
    (document): Pick<App, 'nodeSelector'> => document.toJS(),
  );
  const bed = await NightBed.start({
    name: 'several-groups',
    source: MADE_UP,
    groups: { workers: { nodes: 6, replicas: 6 }, system: { nodes: 2, replicas: 2 } },
    apps: [
      { name: 'ingress', replicas: 2, cpu: 500, ...staysUp },
      { name: 'web', replicas: 18, cpu: 900, ...sleeps },
    ],
  });
  onTestFinished(() => bed.world.close());
  // The guide gives the group that stays up no object.
  bed.cluster.store.delete('gameservernodes', 'system');
  const folder = mkdtempSync(join(tmpdir(), 'berth-guide-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'berth.yaml');
  writeFileSync(file, blockWith(PAGE, 'yaml', 'GameServerNode'));

  const output = await bed.check('-f', file);

  expect(output.match(/ Accepted$/gm)).toHaveLength(1);
  expect(output).not.toMatch(/^system: /m);
  expect(output).toMatch(/workers: the next shrink is due .* 19:00 .* to 0 nodes; this estimate found no problems/);
});
