import { expect, it } from 'vitest';
import { AGENT_GROUP_LABELS } from '../model/agent-group.ts';
import { templateSchema } from '../model/template.ts';
import { unknownVolume } from '../model/volume-copies.ts';
import { volumesWithBindData } from './bind-data.ts';

const bind = (source: string) => ({ type: 'bind', source, target: source });
const NAMED = { type: 'volume', source: 'data', target: '/data' };
const use = (nodeId: string, serviceId: string, more = {}) => ({ nodeId, serviceId, slots: [], ...more });
const record = (name: string, ...uses: object[]) => ({ ...unknownVolume(name), uses });

/** The records that the group `workers` writes for the service `db`, which a constraint ties to the node n1. */
function written(mounts: object[], volumes: object[], { group = 'workers', localMounts = ['/srv'] as unknown } = {}) {
  const nodes = [{ nodeId: 'n1', labels: { [AGENT_GROUP_LABELS.group]: group } }];
  const definitions = [{ serviceId: 'db', template: 'v1', constraints: [{ key: 'node.id', is: '==', value: 'n1' }] }];
  const templates = new Map([['v1', templateSchema.parse({ image: 'db', mounts })]]);
  const snapshot = { nodes, work: { definitions, templates, volumes } };
  return volumesWithBindData({ name: 'workers', localMounts: localMounts ?? undefined } as never, snapshot as never);
}

it('each path gets a record, which is written once and keeps its other uses', () => {
  const mounts = [bind('/srv/a'), bind('/srv/b')];
  const first = written(mounts, [record('/srv/b', use('n2', 'old')), record('other', use('n1', 'db'))]);
  expect(first).toEqual([record('/srv/b', use('n2', 'old'), use('n1', 'db')), record('/srv/a', use('n1', 'db'))]);
  expect(written(mounts, first)).toEqual([]);
});

it("beside a named volume, the paths are noted once in the service's use of it on that node", () => {
  const mounts = [NAMED, bind('/srv/a'), bind('/srv/b')];
  const others = [use('n2', 'db'), use('n1', 'backup')];
  const unrelated = [record('/srv/old', use('n1', 'db')), record('logs', use('n2', 'db'))];
  const first = written(mounts, [record('data', ...others, use('n1', 'db')), ...unrelated]);
  expect(first).toEqual([record('data', ...others, use('n1', 'db', { bindMounts: ['/srv/a', '/srv/b'] }))]);
  expect(written(mounts, first)).toEqual([]);
});

it.each([{ group: 'another' }, { localMounts: null }])('nothing is recorded with %j', (options) => {
  expect(written([bind('/srv/a')], [], options)).toEqual([]);
});
