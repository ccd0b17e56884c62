import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { cronTimes } from '../../lib/cron/croner.ts';
import { cronProblem } from '../../lib/node-scaler/gameservernode/cron-expression.ts';
import { type GameServerNodeSpec, readSpec } from '../../lib/node-scaler/gameservernode/spec.ts';
import { specWarnings } from '../../lib/node-scaler/gameservernode/spec-warnings.ts';
import { ClusterBed } from '../beds/scaler-cluster.ts';
import { berthCommand } from '../support/command.ts';

const EKS = { replicas: 3, provider: 'eks', config: { nodegroup: 'game' } };
const HOOK = { provider: 'custom', grpcHook: { address: 'hook.test:443', caBundle: btoa('-----BEGIN CERTIFICATE') } };
const objectOf = (spec = {}, around = {}) =>
  JSON.stringify(
    {
      apiVersion: 'stable.agones.dev/v1alpha1',
      kind: 'GameServerNode',
      metadata: { name: 'game' },
      spec: { ...EKS, ...spec },
      ...around,
    },
    undefined,
    1,
  );
const check = (text: string, ...more: string[]) =>
  berthCommand({}, ['scaler', 'check', '--offline', '-f', '-', ...more], text);
const checked = async (spec: object) => JSON.parse((await check(objectOf(spec), '--json')).out).file.pools[0];
const inZone = (timezone: string) => ({
  schedules: [{ name: 'e', timezone, cron: '0 17 * * FRI', durationMinutes: 60, replicas: 2 }],
});

describe('a key of config', () => {
  it.each([
    ['{ nodegroup: game, nodeselector: null }', 'spec.config.nodeselector: is ignored'],
    ['{ nodegroup: game, nodeSelector: pool=metal,zone=a }', 'quote a string that has a comma'],
    ['{ nodegroup: game, nodeSelector:pool=metal }', 'put a space after its colon'],
    ['{ nodegroup: a,b }', 'quote a string that has a comma'],
  ])('that would be dropped and widen the pool is an error: %s', async (config, message) => {
    const head = 'apiVersion: stable.agones.dev/v1alpha1\nkind: GameServerNode\nmetadata: { name: game }';
    const { status, err } = await check(`${head}\nspec:\n  replicas: 1\n  provider: eks\n  config: ${config}\n`);
    expect({ status, err }).toEqual({ status: 2, err: expect.stringContaining(message) });
    expect(err).toMatch(/(:|line )7\b/);
  });

  const slips = [
    'nodeselector',
    'NodeSelector',
    'node_selector',
    'node-selector',
    'nodeSelectors',
    'nodeSelctor',
    'nodeSelecter',
    'nodeSelcetor',
  ];
  it.each(slips)('that nearly is nodeSelector is invalid for every provider: %s', async (key) => {
    for (const spec of [
      HOOK,
      { provider: 'eks' },
      { provider: 'auto' },
      { provider: 'minikube' },
      { provider: 'asg' },
    ]) {
      const { state, problems } = await checked({ ...spec, config: { [key]: 'pool=metal' } });
      expect(state).toBe('InvalidConfig');
      expect(problems).toContainEqual({
        path: `spec.config.${key}`,
        message: expect.stringMatching(/write nodeSelector$/),
      });
    }
  });

  it.each([
    [
      { config: { nodegroup: 'g', paused: 'true' } },
      ['config.paused has no effect: move it out of config, to spec.paused'],
    ],
    [{ config: { nodegroup: 'g', owner: 'a', cluster: 'c' } }, ['Berth ignores config.owner: check the spelling']],
    [
      { ...HOOK, config: { nodeSelector: 'a=b', taint: 'x' } },
      ['config.taint is ignored by Berth: did you mean taints?'],
    ],
    [{ ...HOOK, config: { nodeSelector: 'a=b', nodepool: 'x', nodeGroup: 'x' } }, undefined],
  ])('that is not read leaves the object valid: %j', async (spec, expected) => {
    const { state, warnings } = await checked(spec);
    expect([state, warnings]).toEqual(['Accepted', expected]);
  });
});

it.each([
  { ...HOOK, config: { nodegroup: 'g' } },
  { provider: 'minikube', config: {} },
  { provider: 'auto', config: { nodeSelector: null } },
])('a pool of the whole cluster says so: %j', async (spec) => {
  expect(await check(objectOf(spec))).toMatchObject({
    status: 0,
    out: expect.stringContaining('game: warning: the node group selects every node of the cluster'),
  });
});

describe('a time zone', () => {
  it.each(['BST', 'bst', 'AST', 'ART'])('that would be misread is invalid in a file: %s', async (zone) => {
    expect(await checked(inZone(zone))).toMatchObject({
      state: 'InvalidSpec',
      problems: [{ path: 'spec.schedules[0].timezone' }],
    });
  });

  it('that would be misread is a warning in a cluster', async () => {
    const bed = new ClusterBed();
    bed.extra = inZone('BST');
    await bed.run();
    expect(bed.condition('Valid')).toMatchObject({
      status: 'True',
      message: expect.stringMatching(/BST .*Asia\/Dhaka.*Europe\/London/),
    });
  });

  it.each([
    ['PST', [expect.stringContaining('America/Los_Angeles')]],
    ['JST', [expect.stringContaining('Asia/Tokyo')]],
    ['europe/berlin', undefined],
    ['CET', undefined],
    ['UTC', undefined],
    ['HST', undefined],
    ['EST5EDT', undefined],
  ])('that is read rightly is valid: %s', async (zone, expected) => {
    const { state, warnings } = await checked(inZone(zone));
    expect([state, warnings]).toEqual(['Accepted', expected]);
  });

  it.each([
    ['EST', 'America/New_York'],
    ['mst', 'America/Denver'],
    ['GMT', 'Europe/London'],
  ])('that ignores daylight saving time gets a warning: %s', async (zone, meant) => {
    const { state, warnings } = await checked(inZone(zone));
    const warning = `timezone ${zone} ignores daylight saving time: write ${meant} to follow it`;
    expect([state, warnings]).toEqual(['Accepted', [expect.stringContaining(warning)]]);
  });

  const abbreviations =
    'ACT AET AGT ART AST BET BST CAT CNT CST CTT EAT ECT IET IST JST MIT NET NST PLT PNT PRT PST SST VST';
  it.each(abbreviations.split(' '))('%s is read as the zone that its warning names', (zone) => {
    const { spec } = readSpec({ ...EKS, ...inZone(zone) }, cronTimes) as { spec: GameServerNodeSpec };
    const [, named] = /read as (\S+):/.exec(specWarnings(spec).join()) ?? [];
    const clocks = (timeZone = '') =>
      [0, 6].map((month) => new Date(Date.UTC(2027, month)).toLocaleString('en', { timeZone }));
    expect(clocks(named)).toEqual(clocks(zone));
  });
});

describe('a schedule with days, from and to', () => {
  it('needs no quotes in a file, and is drawn like the same one with cron', async () => {
    const head = 'apiVersion: stable.agones.dev/v1alpha1\nkind: GameServerNode\nmetadata: { name: game }';
    const drawn = async (...times: string[]) => {
      const schedule = ['name: e', 'timezone: UTC', 'replicas: 5', ...times].join('\n      ');
      const spec = `  replicas: 0\n  config: { nodegroup: game }\n  schedules:\n    - ${schedule}\n`;
      return JSON.parse((await check(`${head}\nspec:\n${spec}`, '--json')).out).file.pools[0].course.changes.slice(
        1,
        8,
      );
    };
    const changes = await drawn('days: Mon - friday', 'from: 6:30', 'to: 19:00');
    expect(changes).toHaveLength(7);
    expect(changes).toEqual(await drawn('cron: 30 6 * * 1-5', 'durationMinutes: 750'));
  });
});

describe('a cron expression', () => {
  it.each(['cron(0 17 ? * 6 *)', '0 17 ? * 6 *'])('of EventBridge is told its numbers of days: %s', (cron) => {
    expect(cronProblem(cron)).toMatch(/EventBridge counts from 1 \(SUN\) to 7 \(SAT\), so that its 6 is FRI/);
  });

  it.each([
    ['0 17 * * FRI-MON', 'FRI-SUN,MON'],
    ['0 17 * * 6-2', '6-7,1-2'],
    ['0 17 * * 5-0', '5-7'],
    ['0 22-2 * * *', '22-23,0-2'],
    ['0 0 * NOV-FEB *', 'NOV-DEC,JAN-FEB'],
  ])('with a range that wraps is told what to write: %s', (cron, right) => {
    expect(cronProblem(cron)?.split(': write ')[1]).toBe(right);
    expect(cronProblem(cron.replace(/\w+-\w+/, right))).toBeUndefined();
  });
});

it('a time of an override is told what is wrong with it', async () => {
  const overrides = [{ name: 'o', start: '2031-03-04 08:00:00+00:00', end: '2031-03-05T08:00:00+0100', replicas: 1 }];
  expect((await check(objectOf({ overrides }))).out).toMatch(
    /start: .*a T between date and time.*\n.*end: .*a colon in the offset/,
  );
});

describe('a file', () => {
  it.each([
    [{ overrides: [] }, 'overrides: unknown field: move it into spec (line 14)'],
    [{ labels: {} }, 'labels: unknown field: move it into metadata'],
    [{ metadata: { name: 'game', label: {} } }, 'metadata.label: unknown field: write labels (line 6)'],
    [
      { metadata: { name: 'game', labels: { tier: 1 } } },
      'metadata.labels.tier: expected a string, got 1: put it in quotes',
    ],
    [{ kind: 'GameserverNode' }, 'kind: expected GameServerNode, got "GameserverNode"'],
  ])('that kubectl would not apply is rejected: %j', async (around, message) => {
    expect(await check(objectOf({}, around))).toMatchObject({ status: 2, err: expect.stringContaining(message) });
  });

  it('may be what kubectl prints, beside other kinds, one object after another', async () => {
    const metadata = { name: 'game', uid: 'u', resourceVersion: '1', creationTimestamp: null, labels: { a: 'b' } };
    const { status, out } = await check(
      objectOf({}, { metadata, status: {} }) + objectOf({}, { kind: 'GameServerSet' }),
    );
    expect([status, out]).toEqual([0, expect.stringContaining('ignored: GameServerSet')]);
  });

  it('counts beside another one', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'berth-pools-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, 'b.json'), objectOf({ config: { nodegroup: 'b' } }, { metadata: { name: 'b' } }));
    const { status, out } = await check(objectOf({ replicas: -1 }), '-f', join(folder, 'b.json'));
    expect([status, out]).toEqual([
      3,
      expect.stringMatching(/\nb +\S+b\.json:1 +Accepted\ngame +standard input:1 +InvalidSpec/),
    ]);
  });
});
