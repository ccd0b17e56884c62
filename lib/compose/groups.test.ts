import { describe, expect, it } from 'vitest';
import { problemsOf, read, web } from '../../test/support/compose.ts';

const fileOf = (client: string, db = '', top = '') => web(client, `  db: { image: db, ${db} }\n${top}`);
const isGrouped = (...input: Parameters<typeof fileOf>) =>
  read(fileOf(...input)).services.every(({ colocation }) => colocation);
const pinned = (node: string) => `deploy: { placement: { constraints: [node.id==${node}] } }`;

it.each([
  ['depends_on: [db]', ''],
  ['depends_on: [db]', 'ports: ["127.0.0.1:5432:5432"]'],
  ['environment: { DB_HOST: db }', ''],
  ['depends_on: [db]\ndeploy: { update_config: { order: start-first } }', ''],
  ['environment: { DB_HOST: db }', 'ports: ["8080:80"]'],
  ['environment: { DB_HOST: db }\ndeploy: { replicas: 3 }', ''],
  ['environment: { DB: "db:5432" }', 'ports: ["9187:9187"]'],
  ['environment: { A: "db:9187", B: "db:5432" }', 'ports: ["9187:9187"]'],
])('a service with "%s" needs one machine with one that has "%s"', (client, db) => {
  expect(isGrouped(client, db)).toBe(true);
});

it.each([
  ['', ''],
  ['environment: { DB: "db:5432" }', 'ports: ["5432:5432"]'],
  ['environment: { DB_HOST: db }', 'ports: ["5432:5432"]'],
  ['environment: { DB_HOST: db }', 'deploy: { replicas: 3 }'],
  ['depends_on: [db]', 'ports: ["5432:5432"]'],
  ['depends_on: [db]', 'ports: ["8080:80", "127.0.0.1:81:81"]'],
  ['depends_on: [db]', 'ports: ["5432"]'],
  ['depends_on: [db]', 'restart: "no"'],
  ['depends_on: [db]\nports: ["80:80"]\ndeploy: { update_config: { order: start-first } }', ''],
  ['depends_on: [db]\ndeploy: { replicas: 20 }', ''],
  ['depends_on: [db]', 'x-berth: { movable: true }'],
  ['depends_on: [db]', 'deploy: { mode: global }'],
  ['depends_on: [db]', pinned('a')],
  [`depends_on: [db]\n${pinned('a')}`, ''],
  ['depends_on: [db]\nports: ["80:80"]\ndeploy: { replicas: 2 }', ''],
])('a service with "%s" is free of one with "%s"', (client, db) => {
  expect(isGrouped(client, db)).toBe(false);
});

it('a `depends_on` on the same image is no call', () => {
  expect(read(web('depends_on: [app]', '  app: { image: "web:1" }')).groups).toEqual([]);
});

it('the replicas of a caller spread if its server has several, although those stay with a shared volume', () => {
  const rest = '  backup: { image: b, volumes: ["data:/data"] }\nvolumes: { data: {} }';
  const client = 'environment: { DB_HOST: db }\ndeploy: { replicas: 2 }';
  const { services } = read(fileOf(client, 'volumes: ["data:/data"], deploy: { replicas: 2 }', rest));
  expect(services.map(({ colocation }) => colocation !== undefined)).toEqual([false, true, true]);
});

it('describes each group with its reasons', () => {
  const { groups } = read(`
name: s
services:
  web: { image: web, environment: { DB_HOST: db }, depends_on: [queue], volumes: ["files:/files"] }
  db: { image: db, volumes: ["data:/data"] }
  queue: { image: queue }
  backup: { image: backup, volumes: ["data:/data"] }
  proxy: { image: proxy, command: "--upstream admin" }
  admin: { image: admin }
  replicas: { image: worker, depends_on: [db], deploy: { replicas: 2 } }
volumes: { data: {}, files: {} }
`);
  expect(groups).toEqual([
    's_backup, s_db, s_queue, s_web need one node, because the volume s_data is shared, s_web calls s_db, s_web depends on s_queue',
    's_admin, s_proxy need one node, because s_proxy calls s_admin',
  ]);
});

describe('`together` at the top of a file', () => {
  const [YES, NO] = ['x-berth: { together: true }', 'x-berth: { together: false }'];
  const START_FIRST = 'ports: ["80:80"]\ndeploy: { update_config: { order: start-first } }';

  it('puts services on one machine that show no call, with all their replicas', () => {
    const { services, groups } = read(fileOf('deploy: { replicas: 3 }', 'ports: ["5432:5432"]', YES));
    expect(services.map(({ colocation }) => colocation?.spreads)).toEqual([false, true]);
    expect(groups).toEqual(['myshop_db, myshop_web need one node, because the file says so']);
  });

  it.each(['x-berth: { movable: true }', 'deploy: { mode: global }'])('leaves out a service with "%s"', (db) => {
    expect(isGrouped('', db, YES)).toBe(false);
  });

  it('turns the guesses off, but not a shared volume', () => {
    const shares = 'volumes: ["data:/data"]';
    expect(isGrouped('depends_on: [db]\nenvironment: { DB_HOST: db }', '', NO)).toBe(false);
    expect(isGrouped(shares, shares, `${NO}\nvolumes: { data: {} }`)).toBe(true);
  });

  it('can come from an override', () => {
    expect(read([fileOf('', '', NO), YES]).groups).toHaveLength(1);
  });

  it('refuses an update that needs a second machine', () => {
    expect(problemsOf(fileOf(START_FIRST, '', YES))).toEqual([
      expect.stringMatching(/c.yaml:5: services.web.deploy.update_config.order: .* use stop-first$/),
    ]);
    expect(problemsOf(fileOf(`${START_FIRST}\nx-berth: { movable: true }`, '', YES))).toEqual([]);
  });

  it('refuses a value that is no flag, and warns of any other key', () => {
    expect(problemsOf(fileOf('', '', 'x-berth: { together: maybe }')).join()).toContain('true or false');
    expect(read(fileOf('', '', 'x-berth: { movable: true }')).warnings.join()).toContain(
      'only `together` belongs here',
    );
  });
});

it('a worker joins the service that it names, even if both have the same image and variables', () => {
  const service = '{ image: flink, environment: { JOB_MANAGER_RPC_ADDRESS: manager } }';
  const { services } = read(`services:\n  manager: ${service}\n  worker: ${service}\n`);
  expect(services.map(({ colocation }) => colocation?.services.length)).toEqual([2, 2]);
});
