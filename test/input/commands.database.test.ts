import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type BerthBed, startBerthBed } from '../beds/berth.ts';
import { berthCommand } from '../support/command.ts';

let bed: BerthBed;
const folder = mkdtempSync(join(tmpdir(), 'berth-input-'));
beforeAll(async () => {
  bed = await startBerthBed();
  await bed.berth.registerPool({ pool: 'prod', settings: { tracker: { threshold: 2 } } });
  await bed.berth.registerNode({ pool: 'prod', nodeId: 'n1', capacity: { cpu: 8000 } });
  await bed.berth.setService({ pool: 'prod', serviceId: 'web', mode: 'replicated' });
});
afterAll(async () => {
  await bed.stop();
  rmSync(folder, { recursive: true });
});

const berth = (line: string, input?: string) => berthCommand(bed.env, line.split(' '), input);
const json = async (line: string, input?: string) => JSON.parse((await berth(`--json ${line}`, input)).out);

function file(name: string, content: string | Buffer | object): string {
  const isText = typeof content === 'string' || Buffer.isBuffer(content);
  writeFileSync(join(folder, name), isText ? content : JSON.stringify(content));
  return join(folder, name);
}

const planOf = (planId: string, more = {}, placement = {}) =>
  JSON.stringify(
    { planId, pool: 'prod', placements: [{ taskId: planId, serviceId: 'web', nodeId: 'n1', ...placement }], ...more },
    undefined,
    1,
  );
const nodeOf = (nodeId: string, more = {}) => ({ nodeId, pool: 'prod', capacity: { cpu: 1 }, ...more });
const nodeIds = async () => (await bed.berth.snapshot('prod')).nodes.map(({ nodeId }) => nodeId);

describe('plans', () => {
  it('are read from several files in several forms, with -f or without', async () => {
    const files = [
      file('a.json', Buffer.from(`\uFEFF${planOf('a')}\n${planOf('b', { stops: null })}`, 'utf16le')),
      file('c.yaml', 'planId: c\npool: prod\n'),
    ];
    for (const words of [files.join(' '), `-f ${files.join(' -f ')}`]) {
      const checks = await json(`plan check ${words}`);
      expect(checks).toMatchObject(['a', 'b', 'c'].map((planId) => ({ result: { planId, status: 'applied' } })));
    }
  });

  it('are not sent if a later file is wrong', async () => {
    const wrong = file('wrong.json', planOf('y', {}, { resources: { cpu: '500m', memory: '2Gi' } }));
    const { status, err } = await berth(`plan submit --no-wait ${file('x.json', planOf('x'))} ${wrong}`);
    expect(status).toBe(2);
    expect(err).toMatch(
      /wrong\.json: .*thousandths of a core.*: write 500\), got "500m" \(line 10\); .*MiB: write 2048\), got "2Gi" \(line 11\)/,
    );
    expect(await bed.applyWaiting()).toBe(0);
  });

  it.each([
    ['0001-01-01T00:00:00Z', /notAfter +0001-01-01T00:00:00Z .*never set/],
    ['2020-01-01T00:00:00Z', /notAfter +2020-01-01T00:00:00Z had passed/],
  ])('that have expired at %s name that time', async (notAfter, text) => {
    expect(await berth('plan check -', planOf('e', { notAfter }))).toMatchObject({
      status: 3,
      out: expect.stringMatching(text),
    });
  });

  it('that ask for CPU are told of cpu, and do not count against the node', async () => {
    const plans = ['k1', 'k2', 'k3'].map((id) => planOf(id, {}, { resources: { CPU: 500 } }));
    await berth('plan submit --no-wait -', plans.join('\n'));
    await bed.applyWaiting();
    const { rejectedNodes } = await bed.berth.waitForResult('k3');
    expect(rejectedNodes).toEqual([{ nodeId: 'n1', code: 'CPU', message: expect.stringMatching(/write cpu$/) }]);
    expect(await bed.berth.node('prod', 'n1')).toMatchObject({ schedulable: true, rejections: { times: [] } });
  });

  it('with nulls get their result through the client', async () => {
    const submitted = bed.berth.submit(JSON.parse(planOf('z', { validForSeconds: null }, { ports: null })));
    await expect.poll(() => bed.applyWaiting()).toBe(1);
    expect(await submitted).toMatchObject({ status: 'applied', committed: { placements: 1 } });
  });
});

describe('nodes', () => {
  it('are registered from every file, with nulls, or not at all', async () => {
    const good = file('n2.json', nodeOf('n2', { labels: null, devices: [{ id: 'd', healthy: null }] }));
    const latin = file('n3.json', Buffer.from(JSON.stringify(nodeOf('n3', { labels: { site: 'Zürich' } })), 'latin1'));
    expect(await berth(`node register -f ${good} -f ${latin}`)).toMatchObject({
      status: 2,
      err: expect.stringContaining('n3.json:1 is not UTF-8'),
    });
    expect(await nodeIds()).toEqual(['n1']);
    expect(await json(`node register -f ${good} -f ${file('n3.json', nodeOf('n3'))}`)).toEqual({ registered: 2 });
    expect(await nodeIds()).toEqual(['n1', 'n2', 'n3']);
  });

  it('are told the unit of an amount', async () => {
    const { err } = await berth('node register -', JSON.stringify(nodeOf('n4', { capacity: { cpu: 0.5 } })));
    expect(err).toMatch(/capacity\.cpu: .*thousandths of a core.*write 500\), got 0\.5 \(line 1\)/);
  });

  it('are warned of what is valid but hardly meant', async () => {
    const node = nodeOf('n4', { capacity: { Memory: 1 }, reservedPorts: '8,080' });
    const { status, err } = await berth('node register -', JSON.stringify(node));
    expect([status, err]).toEqual([0, expect.stringMatching(/did you mean memory\?\n.*write 8080, not 8,080\n$/)]);
  });
});

describe('options', () => {
  it.each(['-h', 'pool -h', 'plan check -h', '--prefix Berth pool -h'])('show the help: %s', async (line) => {
    expect(await berth(line)).toMatchObject({ status: 0, out: expect.stringMatching(/^Usage: berth/) });
  });

  it.each(['--prefix 1 pool list', 'pool --prefix=1 list', '--json --prefix 1 pool list'])(
    'stand anywhere: %s',
    async (line) => {
      expect((await berth(line)).err).toContain('--prefix 1: expected');
    },
  );

  it('take durations with units, and seconds without', async () => {
    const { settings } = await json(
      'pool set prod --window 10m --ineligible-for 1h30m --heartbeat 45 --down-after 90s --orphan-after 1d',
    );
    expect(settings).toMatchObject({
      tracker: { windowSeconds: 600 },
      ineligibleForSeconds: 5400,
      heartbeatSeconds: 45,
      downAfterSeconds: 90,
      orphanAfterSeconds: 86_400,
    });
    expect((await berth('service set web --pool prod --ttl-seconds-after-finished 4000d')).err).toContain(
      'of seconds from 0',
    );
    expect((await berth('pool set new --create --ineligible-for 400d')).err).toContain('of seconds from 1');
    expect(await json('service set web --pool prod --ttl-seconds-after-finished 2h')).toMatchObject({
      ttlSecondsAfterFinished: 7200,
    });
    expect((await berth('plan submit --no-wait --timeout 30s -', planOf('t'))).status).toBe(0);
  });

  it.each(['1h30m', '3600s'])('take --for %s', async (duration) => {
    expect((await berth(`scaler override game --replicas 1 --for ${duration}`)).err).toContain('lists no clusters');
  });

  it.each([
    ['pool set prod --window 30m1h', 'such as 30s, 10m, 1h30m or 2d'],
    ['pool set prod --window 0.5s', 'whole seconds'],
    ['scaler override game --replicas 1 --for 4', 'A unit is missing'],
    ['scaler override game --replicas 1 --for 1h30', 'A unit is missing'],
    ['service scale web --pool prod --away 1,000-1,200', '000-1 has a leading zero'],
    ['service scale web --pool prod --away 1-05', '1-05 has a leading zero'],
    ['service remove web --pool staging --pool prod', "'--pool <pool>' is given twice"],
    ['--prefix A pool list --prefix B', "'--prefix <name>' is given twice"],
    ['plan check - -', 'standard input is specified twice'],
    ['plan check a -f b', 'specify either all files with --file'],
    ['plan check', 'a file is required'],
  ])('reject %s', async (line, message) => {
    expect(await berth(line)).toMatchObject({ status: 2, err: expect.stringContaining(message) });
  });

  it('add up lists, and may repeat a value', async () => {
    const { out } = await berth('service scale web --pool prod --away 0,4-9 --away 10 --pool prod');
    expect(out).toMatch(/deletes the tasks of slots 0, 4-9, 10\n$/);
    const roles = ['AROAAAAAAAAAAAAAAAAAA', 'AROABBBBBBBBBBBBBBBBB'];
    const { settings } = await json(`pool set prod --agent-roles ${roles.join(' --agent-roles ')}`);
    expect(settings.agentRoles).toEqual(roles);
  });
});
