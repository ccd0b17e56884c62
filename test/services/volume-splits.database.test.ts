import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { declareAgentGroup } from '../../lib/store/agent-group-items.ts';
import { type RunningBerth, startRunningBerth } from '../beds/running-berth.ts';
import { container, containerPool } from './container-pool.ts';

/** Stacks in which replicas that must spread share a volume, through the commands. */

let bed: RunningBerth;
beforeEach(async () => {
  bed = await startRunningBerth();
});
afterEach(() => bed.stop());

const THREE = { replicas: 3 };
const ALL_NODES = ['n1', 'n2', 'n3'];
const REFUSED = { status: 1, err: expect.stringMatching(/nothing was changed: .*share volume s_files/s) };
const WARNED = { status: 0, err: expect.stringContaining('share volume') };
const BACKUP = container('restic', 'backup', { volumes: ['files:/data:ro'] });

const site = (ofApp: object, ofProxy: object, { release = 1, more = [] as string[] } = {}) => ({
  app: container('shop', `app ${release}`, { deploy: ofApp, volumes: ['files:/files', ...more] }),
  nginx: container('nginx', 'nginx', { deploy: ofProxy, volumes: ['files:/files:ro'], ports: ['80:80'] }),
});

it('the refusal starts nothing, and names the safe cure, every volume that would be copied, and the guide', async () => {
  const { apply, journal } = await containerPool(bed, 3);
  const { status, err } = await apply(site({}, THREE, { more: ['uploads:/uploads'] }));
  expect([status, journal]).toEqual([1, []]);
  expect(err).toMatch(/give s_nginx `replicas: 1`.*its own s_files, s_uploads,.*#proxies-that-share-a-volume/s);
});

describe.each(['a new stack', 'a scale', 'a file that only scales'])('after the refusal of %s,', (what) => {
  const hasRun = what !== 'a new stack';

  async function refused() {
    const pool = await containerPool(bed, 5);
    if (hasRun) await pool.apply(site({}, {}));
    const [home] = await pool.nodesOf('app');
    const before = [...pool.journal];
    const tried =
      what === 'a scale' ? pool.berth('service scale s_nginx --replicas 3') : pool.apply(site(THREE, THREE));
    expect(await tried).toMatchObject(REFUSED);
    expect(pool.journal).toEqual(before);
    return { ...pool, home };
  }

  it('one proxy keeps all replicas and the backup beside one copy', async () => {
    const { apply, nodesOf, home } = await refused();
    expect(await apply({ ...site(THREE, { replicas: 1 }), backup: BACKUP })).toMatchObject({ status: 0 });
    const [node] = await nodesOf('backup');
    expect([await nodesOf('app'), await nodesOf('nginx'), home ?? node]).toEqual([[node, node, node], [node], node]);
  });

  it('a global writer gives each proxy a backend', async () => {
    const { apply, berth, nodesOf } = await refused();
    if (hasRun) await berth('service remove s_app');
    await apply(site({ mode: 'global' }, THREE));
    await bed.pass(45);
    expect([(await nodesOf('app')).length, (await nodesOf('nginx')).length]).toEqual([5, 3]);
  });

  it('another name in each service lets the proxies spread', async () => {
    const { apply, nodesOf } = await refused();
    const { app, nginx } = site({}, THREE);
    expect(await apply({ app, nginx: { ...nginx, volumes: ['logs:/files'] } })).toMatchObject({ status: 0 });
    expect(new Set(await nodesOf('nginx')).size).toBe(3);
  });
});

describe('a stack that already has a copy on each node', () => {
  async function paired(declared: object = {}, options = '') {
    const pool = await containerPool(bed, 3);
    await pool.apply(site({ ...THREE, placement: { max_replicas_per_node: 1 } }, THREE), '', declared);
    const before = [...pool.journal];
    expect(await pool.apply(site(THREE, THREE), options, declared)).toMatchObject(WARNED);
    expect([await pool.nodesOf('app'), pool.journal]).toEqual([ALL_NODES, before]);
    return pool;
  }

  it.each(['', '--detach'])('moves a further pair together when its node is lost (%s)', async (options) => {
    const { addNode, berth, nodesOf, pool } = await paired({}, options);
    const { tasks } = await bed.berth.tasksByService(pool, 's_app');
    const lost = tasks.find(({ slot }) => slot === 3)?.nodeId;
    await addNode('n4');
    for (const line of [`node mark ${lost} down`, `volume forget s_files --node ${lost}`]) await berth(line);
    await bed.pass(45);
    const left = [...ALL_NODES, 'n4'].filter((node) => node !== lost);
    expect([await nodesOf('nginx'), await nodesOf('app')]).toEqual([left, left]);
  });

  it('gets a further pair from its file, with a warning that names only the proxy', async () => {
    const { addNode, apply, nodesOf } = await paired();
    await addNode('n4');
    const { status, err } = await apply(site({ replicas: 4 }, { replicas: 4 }));
    expect([status, err]).toEqual([0, expect.stringContaining('give s_nginx `replicas: 1`')]);
    expect(await nodesOf('app')).toEqual([...ALL_NODES, 'n4']);
  });

  it('keeps another volume whole, which a second application shares with the proxies', async () => {
    const { apply, nodesOf } = await paired();
    const { app, nginx } = site(THREE, THREE);
    const media = container('shop', 'media', { deploy: THREE, volumes: ['media:/media'] });
    const proxy = { ...nginx, volumes: ['files:/files:ro', 'media:/media:ro'] };
    expect(await apply({ app, media, nginx: proxy }, '--detach')).toMatchObject(WARNED);
    await bed.pass(20);
    const nodes = await nodesOf('media');
    expect([nodes.length, new Set(nodes).size]).toEqual([3, 1]);
  });

  it('gets a further pair although a worker calls a server', async () => {
    const { addNode, apply, nodesOf } = await paired();
    await addNode('n4');
    const worker = container('shop', 'worker', {
      volumes: ['files:/files'],
      environment: { URL: 'redis://cache:6379' },
    });
    await apply({ ...site({ replicas: 4 }, { replicas: 4 }), worker, cache: container('redis', 'redis') });
    expect(await nodesOf('app')).toEqual([...ALL_NODES, 'n4']);
  });

  it('is told to delete only the copy that it has forgotten', async () => {
    const { berth } = await paired();
    await berth('stack remove s');
    await bed.pass(5);
    expect((await berth('volume forget s_files --node n2')).out).toContain('run only on n2: docker volume rm s_files');
  });

  it('is told that a backup runs beside only one of the copies', async () => {
    const { apply } = await paired();
    const stack = { ...site(THREE, THREE), backup: BACKUP };
    await apply(stack);
    expect((await apply(stack, '--dry-run')).err).toContain('already run on several');
  });

  it.each([
    ['added', 'files-1'],
    ['renamed', 'files-1'],
    ['renamed', 'files-2'],
  ])('gives each proxy a replica of a service that is %s, if files-1 is then called %s', async (how, name) => {
    const { apply, nodesOf } = await paired({ files: { name: 'files-1' } });
    const { app, nginx } = site(THREE, THREE);
    const stack = { ...(how === 'added' && { app }), web: app, nginx };
    expect(await apply(stack, '--prune', { files: { name } })).toMatchObject(WARNED);
    expect(await nodesOf('web')).toEqual(ALL_NODES);
  });

  it.each([
    ['has one proxy', site({ replicas: 4 }, { replicas: 1 })],
    ['has other data', site({ replicas: 4 }, THREE, { more: ['uploads:/uploads'] })],
    [
      'calls a server',
      {
        ...site({}, THREE),
        app: { ...site({ replicas: 4 }, {}).app, environment: { CACHE_URL: 'redis://cache:6379' } },
        cache: container('redis', 'redis'),
      },
    ],
  ])('makes no further copy once it %s', async (_, stack) => {
    const { addNode, apply, nodesOf } = await paired();
    await addNode('n4');
    await apply(stack);
    const nodes = await nodesOf('app');
    expect([nodes.length, [...new Set(nodes)]]).toEqual([4, ALL_NODES]);
  });

  it('gets a release that gives the volume a fresh name', async () => {
    const { apply, nodesOf, journal } = await paired({ files: { name: 'files-1' } });
    expect(await apply(site(THREE, THREE, { release: 2 }), '', { files: { name: 'files-2' } })).toMatchObject(WARNED);
    expect(journal.filter((line) => line === 'app 2 starts')).toHaveLength(3);
    expect([await nodesOf('app'), await nodesOf('nginx')]).toEqual([ALL_NODES, ALL_NODES]);
  });

  it.each(['scale', 'apply'])('returns from a scale to 0 by %s, although it has lost copies', async (how) => {
    const { apply, berth, nodesOf, pool } = await paired();
    // A refusal needs a further replica without a copy. That of a file also needs a proxy that returns, and a single copy.
    const { tasks } = await bed.berth.tasksByService(pool, 's_app');
    const losses = tasks.flatMap(({ slot, nodeId }) =>
      slot === 1 ? [] : [`node mark ${nodeId} down`, `volume forget s_files --node ${nodeId}`],
    );
    for (const line of ['service scale s_app --replicas 0', 'service scale s_nginx --replicas 0', ...losses])
      expect(await berth(line)).toMatchObject({ status: 0 });
    const back =
      how === 'scale' ? berth('service scale s_app --replicas 3 --detach') : apply(site(THREE, THREE), '--detach');
    expect(await back).toMatchObject(WARNED);
    await bed.pass(5);
    expect(await nodesOf('app')).toHaveLength(3);
  });

  it('gets a rename and further workers, but no further proxy by a scale', async () => {
    const { apply, berth } = await paired();
    const { app, nginx } = site(THREE, THREE);
    const worker = container('shop', 'worker', { volumes: ['files:/files'] });
    expect(await apply({ app, proxy: nginx, worker }, '--prune --detach')).toMatchObject(WARNED);
    expect(await berth('service scale s_worker --replicas 2 --detach')).toMatchObject(WARNED);
    const { status, err } = await berth('service scale s_proxy --replicas 4');
    expect([status, err]).toEqual([1, expect.stringContaining('merge its 3 copies')]);
  });

  it('gets a hotfix with a fresh volume after a scale-down', async () => {
    const { apply, berth } = await paired({ files: { name: 'files-1' } });
    for (const name of ['s_app', 's_nginx']) await berth(`service scale ${name} --replicas 1 --detach`);
    expect(await apply(site(THREE, THREE), '--detach', { files: { name: 'files-2' } })).toMatchObject(WARNED);
  });
});

it('a new group keeps its replicas on one node, and is not told that they can spread', async () => {
  const { apply, nodesOf } = await containerPool(bed, 3);
  const { status, err } = await apply({ ...site(THREE, {}), backup: BACKUP });
  expect([status, err]).toEqual([0, expect.not.stringContaining('can spread')]);
  const [node] = await nodesOf('backup');
  expect(await nodesOf('app')).toEqual([node, node, node]);
});

it('the copies of the proxies alone do not spread an application whose uploads are whole', async () => {
  const { apply, nodesOf } = await containerPool(bed, 3);
  const { app, nginx } = site({}, THREE);
  await apply({ earlier: nginx });
  await apply({ app, nginx }, '--prune');
  const [home] = await nodesOf('app');
  expect(await apply(site(THREE, THREE))).toMatchObject(WARNED);
  expect(await nodesOf('app')).toEqual([home, home, home]);
});

it('a stack whose second proxy has never run starts again after its removal', async () => {
  const { apply, berth, nodesOf } = await containerPool(bed, 1);
  await apply(site({ replicas: 2, placement: { max_replicas_per_node: 1 } }, { replicas: 2 }), '--detach');
  await bed.pass(5);
  await berth('stack remove s');
  expect(await apply(site({}, { replicas: 2 }), '--detach')).toMatchObject(WARNED);
  await bed.pass(5);
  expect([await nodesOf('app'), await nodesOf('nginx')]).toEqual([['n1'], ['n1']]);
});

it.each([{}, { placement: { max_replicas_per_node: 1 } }])(
  'an only replica with %j gets a release that adds proxies with a warning, and its uploads stay whole',
  async (deploy) => {
    const { apply, nodesOf } = await containerPool(bed, 3);
    await apply(site(deploy, {}));
    const [home] = await nodesOf('app');
    expect(await apply(site(THREE, THREE, { release: 2 }), '--detach')).toMatchObject(WARNED);
    await bed.pass(20);
    expect(await nodesOf('app')).toEqual([home, home, home]);
  },
);

it.each([
  ['a new service', { backup: BACKUP }, {}, ''],
  ['a removal', {}, { backup: BACKUP }, '--prune'],
  ['another restart condition', { app: { ...site({}, {}).app, restart: 'on-failure' } }, {}, ''],
])('a file that adds proxies is not refused if that would hold back %s', async (_, added, removed, options) => {
  const { apply } = await containerPool(bed, 3);
  await apply({ ...site({}, {}), ...removed });
  expect(await apply({ ...site({}, THREE), ...added }, `${options} --dry-run`.trim())).toMatchObject(WARNED);
});

it('running proxies get a release that adds a shared volume but no replica, with a warning', async () => {
  const { apply } = await containerPool(bed, 3);
  const { app, nginx } = site({}, THREE);
  await apply({ app, nginx: { ...nginx, volumes: [] } });
  expect(await apply({ app, nginx }, '--detach')).toMatchObject(WARNED);
});

describe.each([{ preferences: [{ spread: 'node.labels.zone' }] }, { max_replicas_per_node: 1 }])(
  'an only replica with the placement %j, whose volume a backup reads,',
  (placement) => {
    const stack = (replicas: number) => ({ app: site({ replicas, placement }, {}).app, backup: BACKUP });

    it('is refused a scale, and gets a warning if its file has more replicas', async () => {
      const { apply, berth, nodesOf } = await containerPool(bed, 3);
      await apply(stack(1));
      expect(await berth('service scale s_app --replicas 3')).toMatchObject(REFUSED);
      expect(await nodesOf('app')).toEqual(await nodesOf('backup'));
      expect(await apply(stack(3), '--detach')).toMatchObject(WARNED);
      expect((await apply(stack(3), '--detach')).err).not.toContain('must spread');
    });
  },
);

it('replicas that fit on the only node are accepted, unless an agent group can add another', async () => {
  const { apply, pool } = await containerPool(bed, 1);
  const stack = { app: site({ replicas: 2, placement: { max_replicas_per_node: 4 } }, {}).app, backup: BACKUP };
  expect(await apply(stack, '--dry-run')).toMatchObject({ status: 0 });
  const table = { dynamo: bed.connection.dynamo, table: bed.connection.schedulerTable() };
  const group = { name: 'workers', pool, autoScalingGroup: 'asg', release: 'r1', spec: {} };
  await declareAgentGroup(table, { ...group, machine: { capacity: {}, labels: {} } }, bed.now);
  expect(await apply(stack, '--dry-run')).toMatchObject(REFUSED);
});
