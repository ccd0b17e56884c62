import { describe, expect, it } from 'vitest';
import { accountWith, holder, holding, placementOf } from '../../test/support/builders.ts';
import { type Account, withResourceChange } from './account.ts';
import { type FitFailure, findFitFailure } from './fit.ts';
import type { NodeSpecInput } from './node.ts';

type Wants = NonNullable<Parameters<typeof placementOf>[1]>;

/**
 * The reason why the tasks `asked` (t1, t2, …) do not fit a node of `spec` on which the tasks `held` (h1, h2, …) run.
 */
function misfit(
  spec: Partial<NodeSpecInput>,
  asked: readonly Wants[],
  held: readonly Wants[] = [],
): FitFailure | undefined {
  const tasks = held.map((wants, at) => placementOf(`h${at + 1}`, wants));
  return findFitFailure(accountWith(spec, tasks), {
    gives: [],
    takes: asked.map((wants, at) => holding(`t${at + 1}`, wants)),
  });
}
const code = (...args: Parameters<typeof misfit>) => misfit(...args)?.code;

const port = (value: number, ignoreCollision = false, ip = '::a') => ({ ip, value, ignoreCollision });
const volume = (mode: 'single-writer' | 'multi-writer' | 'reader-only', source = 'data') => ({ source, mode });

describe('amounts', () => {
  it.each(['cpu', 'memory', 'disk', 'gpu-milli/0', 'constructor'])(
    'of %s fit up to what is free, and not one more',
    (name) => {
      const spec = { capacity: { [name]: 10 } };
      expect(misfit(spec, [{ resources: { [name]: 10 } }])).toBeUndefined();
      expect(misfit(spec, [{ resources: { [name]: 6 } }, { resources: { [name]: 4 } }])).toBeUndefined();
      expect(misfit(spec, [{ resources: { [name]: 6 } }], [{ resources: { [name]: 4 } }])).toBeUndefined();
      const short = { code: name, message: `7 of ${name} asked for, 6 of 10 free` };
      expect(misfit(spec, [{ resources: { [name]: 7 } }], [{ resources: { [name]: 4 } }])).toEqual(short);
      expect(code(spec, [{ resources: { [name]: 6 } }, { resources: { [name]: 5 } }])).toBe(name);
    },
  );

  it('of a resource that the node does not have do not fit, except zero', () => {
    expect(misfit({}, [{ resources: { fpga: 1 } }])).toEqual({
      code: 'fpga',
      message: '1 of fpga asked for, 0 of 0 free',
    });
    expect(misfit({}, [{ resources: { fpga: 0 } }])).toBeUndefined();
  });

  it('of a resource that the node has only in another case are the fault of the plan', () => {
    expect(misfit({ capacity: { cpu: 1, Gpu: 1 } }, [{ resources: { GPU: 1 } }])).toEqual({
      code: 'GPU',
      message: '1 of GPU asked for, 0 of 0 free; the node has Gpu, and case counts: write Gpu',
      ownFault: true,
    });
  });

  it.each([
    ['the node has both spellings', { gpu: 1, GPU: 1 }, 'gpu'],
    ['the node lists the resource with a capacity of zero', { gpu: 0 }, 'gpu'],
    ['the other spelling is the limit of tasks', {}, 'Max-Tasks'],
  ])('are not taken for a misspelling if %s', (_, capacity, name) => {
    const fitFailure = misfit({ capacity }, [{ resources: { [name]: 2 } }]);
    expect(fitFailure).toEqual({ code: name, message: expect.stringMatching(/ free$/) });
  });

  it('that add up past the safe integers do not fit the largest node', () => {
    const most = Number.MAX_SAFE_INTEGER;
    expect(misfit({ capacity: { cpu: most } }, [{ resources: { cpu: most } }])).toBeUndefined();
    expect(
      code(
        { capacity: { cpu: most } },
        Array.from({ length: 90 }, () => ({ resources: { cpu: most } })),
      ),
    ).toBe('cpu');
    expect(code({ capacity: { cpu: most } }, [{ resources: { cpu: most } }, { resources: { cpu: 1 } }])).toBe('cpu');
  });

  it('that are not asked for are not checked, even if the node has less than zero left', () => {
    const account: Account = { ...accountWith({ capacity: { cpu: 10 } }), free: { cpu: -5, 'max-tasks': 3 } };
    const asking = (resources: Record<string, number>) =>
      findFitFailure(account, { gives: [], takes: [holding('t1', { resources })] })?.code;
    expect(asking({ cpu: 0 })).toBeUndefined();
    expect(asking({})).toBeUndefined();
    expect(asking({ cpu: 1 })).toBe('cpu');
  });

  it('that are released can be taken in the same exchange', () => {
    const before = accountWith({ capacity: { cpu: 10 }, maxTasks: 1 }, [placementOf('h1', { resources: { cpu: 8 } })]);
    const takes = (cpu: number) => [holding('t1', { resources: { cpu } })];
    const gives = [holding('h1', { resources: { cpu: 8 } })];
    expect(findFitFailure(before, { gives: [], takes: takes(3) })?.code).toBe('cpu');
    expect(findFitFailure(before, { gives, takes: takes(10) })).toBeUndefined();
    expect(findFitFailure(before, { gives, takes: takes(11) })?.code).toBe('cpu');
  });
});

describe('the number of tasks', () => {
  it('fits up to the limit, and not one more', () => {
    expect(misfit({ maxTasks: 3 }, [{}, {}], [{}])).toBeUndefined();
    expect(misfit({ maxTasks: 3 }, [{}, {}, {}], [{}])).toEqual({
      code: 'max-tasks',
      message: '3 more tasks asked for, 2 of at most 3 are left',
    });
  });
});

describe('cores', () => {
  const spec = { cores: [0, 1] };

  it('that are listed and free fit', () => {
    expect(misfit(spec, [{ cores: [0] }, { cores: [1] }])).toBeUndefined();
  });

  it('claimed twice are rejected, naming the task that holds them', () => {
    expect(misfit(spec, [{ cores: [1] }], [{ cores: [0, 1] }])).toEqual({
      code: 'cores',
      message: 'core 1 is held by task h1',
      claim: 'core 1',
      holder: holder('h1'),
      ownFault: false,
    });
    expect(misfit(spec, [{ cores: [1] }, { cores: [0, 1] }])).toEqual({
      code: 'cores',
      message: 'core 1 is held by task t1',
      claim: 'core 1',
      holder: holder('t1'),
      ownFault: true,
    });
    expect(misfit(spec, [{ cores: [0, 0] }])).toEqual({
      code: 'cores',
      message: 'core 0 is held by task t1',
      claim: 'core 0',
      holder: holder('t1'),
      ownFault: true,
    });
  });

  it('that the node does not list are rejected', () => {
    expect(misfit(spec, [{ cores: [2] }])).toEqual({
      code: 'cores',
      message: 'core 2 is not among the cores that the node lists',
    });
    expect(code({}, [{ cores: [0] }])).toBe('cores');
  });

  it('claimed twice are reported before cpu, and unlisted ones after it', () => {
    const full = { ...spec, capacity: { cpu: 1 } };
    expect(code(full, [{ cores: [7], resources: { cpu: 2 } }, { cores: [7] }])).toBe('cores');
    expect(code(full, [{ cores: [7], resources: { cpu: 2 } }])).toBe('cpu');
    expect(code(full, [{ cores: [7], resources: { cpu: 1, memory: 1 } }])).toBe('cores');
  });
});

describe('ports', () => {
  const spec = { addresses: [{ ip: '::a', reservedPorts: '22' }, { ip: '::b' }], reservedPorts: '53' };

  it('collide on the same address, naming the holder, and not on different ones', () => {
    expect(misfit(spec, [{ ports: [port(80)] }], [{ ports: [port(80)] }])).toEqual({
      code: 'port-collision',
      message: 'port 80 on ::a is held by task h1',
      claim: 'port 80 on ::a',
      holder: holder('h1'),
      ownFault: false,
    });
    expect(misfit(spec, [{ ports: [port(80, false, '::b')] }], [{ ports: [port(80)] }])).toBeUndefined();
    expect(misfit(spec, [{ ports: [port(81)] }], [{ ports: [port(80)] }])).toBeUndefined();
  });

  it('collide within one task and between two tasks of the same plan', () => {
    expect(misfit(spec, [{ ports: [port(80), port(80)] }])?.message).toBe('port 80 on ::a is held by task t1');
    expect(misfit(spec, [{ ports: [port(80)] }, { ports: [port(80)] }])?.message).toBe(
      'port 80 on ::a is held by task t1',
    );
  });

  it('that the node reserves count as held, on one address or on all', () => {
    expect(misfit(spec, [{ ports: [port(22)] }])).toEqual({
      code: 'port-collision',
      message: 'port 22 on ::a is reserved by the node',
    });
    expect(misfit(spec, [{ ports: [port(22, false, '::b')] }])).toBeUndefined();
    expect(['::a', '::b', '::c'].map((ip) => code(spec, [{ ports: [port(53, false, ip)] }]))).toEqual(
      Array(3).fill('port-collision'),
    );
  });

  it('fit with ignoreCollision, whoever holds them', () => {
    expect(misfit(spec, [{ ports: [port(80, true)] }], [{ ports: [port(80)] }])).toBeUndefined();
    expect(misfit(spec, [{ ports: [port(22, true)] }])).toBeUndefined();
    expect(misfit(spec, [{ ports: [port(80), port(80, true)] }])).toBeUndefined();
    expect(misfit(spec, [{ ports: [port(80)] }, { ports: [port(80, true)] }])).toBeUndefined();
  });

  it('collide if only the earlier of two claims has ignoreCollision', () => {
    expect(misfit(spec, [{ ports: [port(80)] }], [{ ports: [port(80, true)] }])?.message).toBe(
      'port 80 on ::a is held by task h1',
    );
    expect(misfit(spec, [{ ports: [port(80, true), port(80)] }])?.message).toBe('port 80 on ::a is held by task t1');
    expect(code(spec, [{ ports: [port(22, true)] }, { ports: [port(22)] }])).toBe('port-collision');
  });

  it('stay held by a task with ignoreCollision when the other holder leaves', () => {
    const first = placementOf('h1', { ports: [port(80)] });
    const sharer = placementOf('h2', { ports: [port(80, true)] });
    const account = accountWith(spec, [first, sharer]);
    const asking = (ignoreCollision: boolean) => [holding('t1', { ports: [port(80, ignoreCollision)] })];
    const gives = [holding('h1', { ports: [port(80)] })];
    const collision = {
      code: 'port-collision',
      message: 'port 80 on ::a is held by task h2',
      claim: 'port 80 on ::a',
      holder: holder('h2'),
      ownFault: false,
    };
    expect(findFitFailure(account, { gives, takes: asking(false) })).toEqual(collision);
    expect(
      findFitFailure(withResourceChange(account, { gives, takes: [] }), { gives: [], takes: asking(false) }),
    ).toEqual(collision);
    expect(findFitFailure(account, { gives, takes: asking(true) })).toBeUndefined();
    const all = [...gives, holding('h2', { ports: [port(80, true)] })];
    expect(findFitFailure(account, { gives: all, takes: asking(false) })).toBeUndefined();
    // The message names the exclusive holder, not a task that shares the port.
    expect(findFitFailure(account, { gives: [], takes: asking(false) })?.message).toBe(
      'port 80 on ::a is held by task h1',
    );
  });

  it.each(['single-writer', 'reader-only'] as const)('do not collide with a %s volume named like a port', (mode) => {
    const held = { volumes: [volume(mode, 'data/80')] };
    expect(misfit(spec, [{ ports: [port(80, false, '0.0.0.0')] }], [held])).toBeUndefined();
  });

  it.each([1, 65_535])('can have the number %d', (value) => {
    expect(misfit(spec, [{ ports: [port(value)] }])).toBeUndefined();
    expect(code(spec, [{ ports: [port(value)] }], [{ ports: [port(value)] }])).toBe('port-collision');
  });
});

describe('devices', () => {
  const spec = { devices: [{ id: 'gpu-0' }, { id: 'gpu-1', healthy: false }] };

  it('that are healthy and free fit', () => {
    expect(misfit(spec, [{ devices: ['gpu-0'] }])).toBeUndefined();
  });

  it('that are not listed, or unhealthy, are unavailable', () => {
    expect(misfit(spec, [{ devices: ['gpu-2'] }])).toEqual({
      code: 'device-unavailable',
      message: 'device gpu-2 is not listed by the node',
    });
    expect(misfit(spec, [{ devices: ['gpu-1'] }])).toEqual({
      code: 'device-unavailable',
      message: 'device gpu-1 is unhealthy, or no longer listed by the node',
    });
  });

  it('that another task holds are oversubscribed, naming the holder', () => {
    const message = (task: string) => ({
      code: 'device-oversubscribed',
      message: `device gpu-0 is held by task ${task}`,
      claim: 'device gpu-0',
      holder: holder(task),
      ownFault: task === 't1',
    });
    expect(misfit(spec, [{ devices: ['gpu-0'] }], [{ devices: ['gpu-0'] }])).toEqual(message('h1'));
    expect(misfit(spec, [{ devices: ['gpu-0'] }, { devices: ['gpu-0'] }])).toEqual(message('t1'));
    expect(misfit(spec, [{ devices: ['gpu-0', 'gpu-0'] }])).toEqual(message('t1'));
  });

  it('are reported as unavailable before oversubscribed', () => {
    expect(code(spec, [{ devices: ['gpu-0', 'gpu-0', 'gpu-2'] }])).toBe('device-unavailable');
  });
});

describe('volumes', () => {
  const modes = ['single-writer', 'multi-writer', 'reader-only'] as const;

  it.each(modes.flatMap((held) => modes.map((asked) => [held, asked] as const)))(
    'held as %s and asked for as %s fit unless one of the two is single-writer',
    (held, asked) => {
      const fits = held !== 'single-writer' && asked !== 'single-writer';
      const expected = (task: string) =>
        fits
          ? undefined
          : {
              code: 'volume-conflict',
              message: `volume data is held by task ${task}, and one of the two claims it as single-writer`,
              claim: 'volume data',
              holder: holder(task),
              ownFault: task === 't1',
            };
      expect(misfit({}, [{ volumes: [volume(asked)] }], [{ volumes: [volume(held)] }])).toEqual(expected('h1'));
      expect(misfit({}, [{ volumes: [volume(held)] }, { volumes: [volume(asked)] }])).toEqual(expected('t1'));
      expect(misfit({}, [{ volumes: [volume(held), volume(asked)] }])).toEqual(expected('t1'));
      expect(misfit({}, [{ volumes: [volume(asked, 'other')] }], [{ volumes: [volume(held)] }])).toBeUndefined();
    },
  );

  it('can be claimed by a single writer only after the last other task has left', () => {
    const shares = (task: string) => holding(task, { volumes: [volume('multi-writer')] });
    const writer = { gives: [], takes: [holding('t1', { volumes: [volume('single-writer')] })] };
    const two = withResourceChange(accountWith({}), { gives: [], takes: [shares('h1'), shares('h2')] });
    const one = withResourceChange(two, { gives: [shares('h2')], takes: [] });
    expect(findFitFailure(one, writer)?.code).toBe('volume-conflict');
    expect(findFitFailure(one, { ...writer, gives: [shares('h1')] })).toBeUndefined();
  });
});

describe('the first rule that fails', () => {
  /** A task that breaks each rule, in the order in which the rules are checked. */
  const broken: readonly (readonly [code: string, wants: Wants])[] = [
    ['cores', { cores: [0, 0] }],
    ['cpu', { resources: { cpu: 2 } }],
    ['cores', { cores: [9] }],
    ['memory', { resources: { memory: 2 } }],
    ['disk', { resources: { disk: 2 } }],
    ['Alpha', { resources: { Alpha: 2 } }],
    ['alpha', { resources: { alpha: 2 } }],
    ['beta', { resources: { beta: 2 } }],
    ['max-tasks', {}],
    ['port-collision', { ports: [port(22)] }],
    ['device-unavailable', { devices: ['d1'] }],
    ['device-oversubscribed', { devices: ['d0', 'd0'] }],
    ['volume-conflict', { volumes: [volume('single-writer'), volume('reader-only')] }],
  ];
  const spec = (maxTasks: number) => ({
    capacity: { cpu: 1, memory: 1, disk: 1, Alpha: 1, alpha: 1, beta: 1 },
    cores: [0],
    devices: [{ id: 'd0' }],
    reservedPorts: '22',
    maxTasks,
  });

  it.each(broken.map(([name], at) => [at + 1, name] as const))('is reported: rule %d, %s', (number) => {
    const from = broken.slice(number - 1);
    const limited = from.some(([name]) => name === 'max-tasks');
    // One task for each broken rule, in reverse order.
    const asked = from
      .filter(([name]) => name !== 'max-tasks')
      .map(([, wants]) => wants)
      .reverse();
    expect(code(spec(limited ? asked.length - 1 : asked.length), asked)).toBe(from[0]?.[0]);
  });

  it('is undefined for a task that breaks none', () => {
    const wants = {
      resources: { cpu: 1, memory: 1, disk: 1, Alpha: 1, alpha: 1, beta: 1 },
      cores: [0],
      devices: ['d0'],
      ports: [port(23)],
      volumes: [volume('single-writer')],
    };
    expect(misfit(spec(1), [wants])).toBeUndefined();
  });
});
