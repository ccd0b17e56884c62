import { describe, expect, it, vi } from 'vitest';
import { CallError } from '../../../lib/errors.ts';
import { MAX_TARGETS } from '../../../lib/model/targets.ts';
import { isAlarming } from '../../../lib/scheduler/trouble.ts';
import { extremes, PORT_80, START_FIRST } from '../services.ts';
import type { ServiceSetup, Setup } from '../world.ts';
import { BalancedBed, CHOSEN } from './balanced-bed.ts';
import { arnOf, type GroupSetup } from './simulated-elb.ts';

const WEB = arnOf('web');
const inGroup = (name: string, port = 80): ServiceSetup => ({ targetGroups: [{ arn: arnOf(name), port }] });
const FIXED = { chosenPorts: undefined, ports: PORT_80, ...inGroup('web', 8080) };

/** A pool in which two replicas of `web` have had a minute to join their group. */
function balanced(service: ServiceSetup = {}, group: GroupSetup = {}, setup: Setup = {}): Promise<BalancedBed> {
  const bed = new BalancedBed(setup);
  bed.elb.create('web', { drainSeconds: 60, ...group });
  bed.define('web', { replicas: 2, ...CHOSEN, ...inGroup('web'), ...service });
  return bed.run(60);
}

const healthy = (bed: BalancedBed): number => bed.states(WEB).filter((state) => state === 'healthy').length;

function throttle(bed: BalancedBed): void {
  bed.elb.around = () => {
    throw new CallError('throttled', 'Throttling', 'Rate exceeded');
  };
}

describe('the targets of a service', () => {
  it.each([
    ['instance', ['n1', 'n2']],
    ['ip', ['10.0.0.1', '10.0.0.2']],
  ])('are its tasks, in a group of type %s', async (type, ids) => {
    const bed = await balanced(FIXED, { type });
    expect(bed.elb.targets(WEB).toSorted((a, b) => a.id.localeCompare(b.id))).toEqual(
      ids.map((id) => ({ id, port: 80, state: 'healthy' })),
    );
    const target = { targetGroup: WEB, port: 80, state: 'healthy' };
    expect(bed.status('web')).toMatchObject({ condition: 'running', targets: [target, target] });
  });

  it('cost one read of the group in a minute at rest, and nothing for a service without any', async () => {
    const bed = await balanced();
    await bed.run(60);
    bed.elb.calls.length = 0;
    await bed.run(600);
    expect(bed.elb.calls.map(({ call }) => call)).toEqual(Array(10).fill('describe'));
    bed.define('web', { targetGroups: undefined });
    await bed.run(1_000);
    expect([bed.states(WEB), bed.queue, bed.targets.size]).toEqual([[], [], 0]);
    bed.calls.length = 0;
    bed.define('web', { image: 'v2' });
    await bed.run(60);
    expect(bed.calls.filter((call) => call.endsWith('Targets'))).toEqual([]);
  });

  it('are registered again when somebody has taken one out', async () => {
    const bed = await balanced();
    bed.elb.set(WEB, bed.elb.targets(WEB)[0] as never, false);
    await bed.run(120);
    expect(bed.states(WEB)).toEqual(['healthy', 'healthy']);
  });

  it('drain before a removed service is deleted', async () => {
    const bed = await balanced();
    bed.remove('web');
    await bed.run(59);
    expect([bed.states(WEB), bed.running('web'), bed.status('web').condition]).toEqual([
      ['draining', 'draining'],
      ['v1', 'v1'],
      'removing',
    ]);
    await bed.run(20);
    expect([bed.running('web'), bed.definitions.size, bed.targets.size, bed.violations]).toEqual([[], 0, 0, []]);
  });

  it('are registered although the instance of one has ended', async () => {
    const bed = await balanced({ replicas: 0 }, {}, { nodes: 3 });
    throttle(bed);
    bed.define('web', { replicas: 3 });
    await bed.run();
    bed.terminated.add('n2');
    bed.elb.around = (_call, perform) => perform();
    await bed.run(60);
    expect(bed.states(WEB)).toEqual(['healthy', 'healthy']);
    expect(bed.status('web').cause).toContain(
      "cannot be registered in target group web: The following targets are not valid: 'n2'",
    );
  });

  it('leave a port to the task of another service that has it now', async () => {
    const bed = await balanced({ ...FIXED, replicas: 1 }, {}, { nodes: 1 });
    bed.define('next', FIXED);
    throttle(bed);
    bed.remove('web');
    await bed.run();
    bed.report(bed.history('web')[0], 'failed');
    await bed.run();
    bed.elb.around = (_call, perform) => perform();
    const seen = extremes(bed, () => healthy(bed));
    for (let second = 0; second < 120; second++) await bed.run(1).then(() => bed.observe());
    expect([seen.least, bed.running('next'), bed.targets.has('web')]).toEqual([1, ['v1'], false]);
  });

  it('are not forgotten if the evaluation that registers the first is killed, and its task dies', async () => {
    const bed = await balanced({ replicas: 0, restart: { condition: 'none' } });
    bed.elb.around = (call, perform) => {
      const answer = perform();
      if (call === 'register') throw new Error('killed');
      return answer;
    };
    bed.define('web', { replicas: 1 });
    await expect(bed.run()).rejects.toThrow('killed');
    bed.report(bed.live('web')[0], 'failed');
    expect(bed.states(WEB)).toEqual(['initial']);
    await bed.run(100);
    expect(bed.states(WEB)).toEqual([]);
  });

  it('are limited in number, and the status says so', async () => {
    const bed = new BalancedBed({ nodes: 3 });
    const targetGroups = [...'abcde'].map((name) => ({
      arn: bed.elb.create(name, { fixedState: 'unused' }),
      port: 80,
    }));
    bed.define('web', { replicas: MAX_TARGETS / 5 + 1, ...CHOSEN, targetGroups });
    await bed.run(10);
    expect(bed.status('web').cause).toContain(`a service can have at most ${MAX_TARGETS} targets`);
  });
});

describe('an update', () => {
  it.each([
    ['start-first', 2],
    ['stop-first', 1],
  ] as const)('that is %s keeps %i targets healthy, and drains each old task', async (order, least) => {
    const bed = await balanced({ update: { order } }, { initialSeconds: 50 });
    const seen = extremes(bed, () => healthy(bed));
    bed.define('web', { image: 'v2' });
    await bed.run(300);
    expect([seen.least, bed.running('web'), bed.status('web').condition]).toEqual([least, ['v2', 'v2'], 'running']);
    expect([bed.violations, bed.overdue]).toEqual([[], []]);
  });

  it.each([
    ['a chosen port', {}],
    ['a fixed port', FIXED],
  ])('keeps the only target, with %s, until its task ends', async (_name, ports) => {
    const bed = await balanced({ ...ports, replicas: 1 }, { drainSeconds: 300 });
    const { agent } = bed;
    // The agent pulls the new image meanwhile.
    bed.agent = () => undefined;
    bed.define('web', { image: 'v2' });
    await bed.run(200);
    expect(bed.states(WEB)).toEqual(['healthy']);
    expect(bed.status('web').targets).toMatchObject([{ state: 'healthy', isLast: true }]);
    bed.agent = agent;
    await bed.run(5);
    expect(bed.running('web')).toEqual(['v2']);
    await bed.run(400);
    expect(bed.states(WEB)).toEqual(['healthy']);
    expect(bed.status('web').targets?.map(({ isLast }) => isLast)).toEqual([undefined]);
    expect(bed.overdue).toEqual([]);
  });

  it('drains the only target if the service is scaled to 0', async () => {
    const bed = await balanced({ replicas: 1 });
    bed.define('web', { replicas: 0 });
    await bed.run(30);
    expect(bed.states(WEB)).toEqual(['draining']);
    expect(bed.running('web')).toEqual(['v1']);
  });

  it('does not count the time of draining toward its progress deadline', async () => {
    const bed = await balanced({ ...FIXED, progressDeadlineSeconds: 60 }, { drainSeconds: 300 });
    bed.define('web', { image: 'v2' });
    await bed.run(800);
    expect([bed.running('web'), bed.status('web').condition]).toEqual([['v2', 'v2'], 'running']);
  });

  it('pauses if the group finds the new task unhealthy, and the old tasks go on serving', async () => {
    const bed = await balanced({ update: START_FIRST, progressDeadlineSeconds: 100 });
    bed.define('web', { image: 'sick' });
    await bed.run(200);
    expect([bed.running('web'), healthy(bed)]).toEqual([['v1', 'v1'], 2]);
    expect(bed.status('web').cause).toBe(
      'The update is paused, because the new task of web#1 is unhealthy in target group web.',
    );
  });

  it('can fix a service whose slots were all moved to unhealthy tasks', async () => {
    const bed = await balanced({ replicas: 3, progressDeadlineSeconds: 50, update: { failureAction: 'continue' } });
    bed.define('web', { image: 'sick' });
    await bed.run(450);
    expect([bed.running('web'), bed.status('web').condition]).toEqual([['sick', 'sick', 'sick'], 'failing']);
    bed.define('web', { image: 'v2', update: START_FIRST, progressDeadlineSeconds: 100 });
    await bed.run(300);
    expect([bed.running('web'), bed.status('web').condition]).toEqual([['v2', 'v2', 'v2'], 'running']);
  });

  it.each(['unused', 'unavailable'] as const)('does not wait for a target that is %s', async (fixedState) => {
    const bed = await balanced({ update: START_FIRST }, { fixedState });
    bed.define('web', { image: 'v2' });
    await bed.run(60);
    expect(bed.running('web')).toEqual(['v2', 'v2']);
    expect(bed.status('web')).toMatchObject({ condition: 'running', targets: Array(2).fill({ state: fixedState }) });
  });

  it('stops no task if its group is not allowed', async () => {
    const bed = await balanced();
    bed.define('web', { image: 'v2', ...inGroup('other') });
    await bed.run();
    expect(bed.history('web')).toHaveLength(2);
    expect(bed.status('web')).toMatchObject({ condition: 'paused', cause: expect.stringContaining('targetGroups') });
  });

  it('uses a group that only its tag allows', async () => {
    const bed = await balanced({ update: START_FIRST });
    bed.elb.tagged = bed.elb.allowed.splice(0);
    bed.define('web', { image: 'v2' });
    await bed.run(900);
    expect([bed.running('web'), bed.status('web').condition, healthy(bed)]).toEqual([['v2', 'v2'], 'running', 2]);
  });

  it('fails at once if its group does not exist', async () => {
    const bed = await balanced({ update: START_FIRST });
    bed.elb.allowed.push(arnOf('other'));
    bed.define('web', { image: 'v2', ...inGroup('other') });
    await bed.run(10);
    expect(bed.live('web').map((task) => bed.imageOf(task))).toEqual(['v1', 'v1']);
    expect(bed.status('web')).toMatchObject({ condition: 'paused', cause: expect.stringContaining('does not exist') });
  });
});

it('a drain moves no second replica while the first is not healthy in the group', async () => {
  const bed = await balanced({ progressDeadlineSeconds: 60 }, { initialSeconds: 300 }, { nodes: 1 });
  await bed.run(300);
  bed.register('n2');
  const seen = extremes(bed, () => healthy(bed));
  bed.changeNode('n1', { drain: true });
  await bed.run(900);
  expect([seen.least, bed.where('web')]).toEqual([1, ['n2', 'n2']]);
});

it('a single restart that fails its first health checks does not fire the alarm', async () => {
  const bed = await balanced();
  await bed.run(700);
  const booting = vi.spyOn(bed, 'imageOf').mockImplementation(({ failures }) => (failures > 0 ? 'sick' : 'v1'));
  bed.report(bed.live('web')[0], 'failed');
  await bed.run(90);
  booting.mockRestore();
  await bed.run(400);
  expect([...bed.troubles.values()].map((trouble) => isAlarming(trouble, bed.now))).toEqual([false]);
});

it('an outage of the load balancer holds up no restart, and a stop only until its deadline', async () => {
  const bed = await balanced({ drainDeadlineSeconds: 100 });
  throttle(bed);
  bed.report(bed.live('web')[0], 'failed');
  await bed.run(5);
  expect(bed.running('web')).toEqual(['v1', 'v1']);
  expect(bed.status('web')).toMatchObject({ condition: 'failing', cause: expect.stringContaining('Throttling') });
  bed.define('web', { replicas: 0 });
  await bed.run(99);
  expect(bed.running('web')).toEqual(['v1', 'v1']);
  await bed.run(1);
  expect(bed.running('web')).toEqual([]);
});

it.each<[string, ServiceSetup, GroupSetup, string, string]>([
  ['still checks its tasks', {}, { initialSeconds: 100 }, 'starting', 'is initial in target group web.'],
  ['finds its tasks unhealthy', { image: 'sick' }, {}, 'failing', 'is unhealthy in target group web.'],
  ['is not allowed', inGroup('other'), {}, 'failing', 'add its ARN to the setting targetGroups'],
  ['is for functions', {}, { type: 'lambda' }, 'failing', 'has the target type lambda'],
])('a service is not running while its group %s', async (_name, service, group, condition, cause) => {
  const bed = await balanced(service, group);
  expect(bed.status('web')).toMatchObject({ condition, cause: expect.stringContaining(cause) });
  expect(bed.troubles.get('web')?.health).toBe(condition === 'failing' ? condition : undefined);
});

it.each([
  ['start-first', 2],
  ['stop-first', 1],
] as const)('a %s drain into a zone that the load balancer does not serve keeps %i healthy', async (order, left) => {
  const bed = await balanced({ update: { order } }, {}, { nodes: 1 });
  bed.register('n2');
  bed.elb.unserved.add('n2');
  bed.changeNode('n1', { drain: true });
  expect((await bed.run(200)).status('web')).toMatchObject({
    condition: 'failing',
    cause: 'web#1: Its task is unused in target group web: Its zone is not enabled.',
  });
  expect(healthy(await bed.run(800))).toBe(left);
});
