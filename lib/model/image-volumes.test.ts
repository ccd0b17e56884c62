import { expect, it } from 'vitest';
import { volumeKeeping } from './image-volumes.ts';
import { templateSchema } from './template.ts';

it.each<[string, object, string | undefined]>([
  ['a named volume', {}, 'data.db.files.2'],
  ['a read-only volume', { readOnly: true }, undefined],
  ['a bind mount', { type: 'bind', source: '/srv' }, undefined],
  ['a mount without a name', { source: undefined }, undefined],
  ['a volume whose path only begins alike', { target: '/var/li' }, 'outer.lib.db.files.2'],
])('names the separate volume of a VOLUME whose nearest mount is %s', (_what, fields, name) => {
  const outer = { type: 'volume', source: 'outer', target: '/var' };
  const template = templateSchema.parse({
    image: 'db',
    mounts: [outer, { type: 'volume', source: 'data', target: '/var/lib/', ...fields }],
  });
  expect(volumeKeeping('/var/lib/db/files', template, 2)).toBe(name);
});
