import { describe, expect, it } from 'vitest';
import { CHOSEN_PORTS } from '../../lib/model/chosen-ports.ts';
import type { Bed } from './bed.ts';
import { extremes, START_FIRST, withWeb } from './services.ts';

const chosenPorts = [{ target: 80 }];
const portsIn = (bed: Bed) => bed.unended.flatMap(({ ports }) => ports.map(({ value }) => value)).sort();
/** A node on which only the last `count` ports are free. */
const withFree = (count: number) => ({ reservedPorts: `${CHOSEN_PORTS.from}-${CHOSEN_PORTS.to - count}` });

describe('ports that the scheduler chooses', () => {
  it('lets replicas share a node, each with ports of its own', async () => {
    const bed = await withWeb({ replicas: 40, chosenPorts: [{ target: 80 }, { target: 81 }] }, { nodes: 1 });
    expect(bed.status('web')).toMatchObject({ condition: 'running', running: 40 });
    expect(new Set(portsIn(bed)).size).toBe(80);
    expect(portsIn(bed).filter((port) => port < CHOSEN_PORTS.from)).toEqual([]);
  });

  it('passes over ports that are reserved, held by others, or named by the template itself', async () => {
    const bed = await withWeb({ ports: [{ published: 65_535, target: 1 }] }, { nodes: { n1: withFree(4) } });
    bed.define('api', { ports: [{ published: 65_534, target: 1 }], chosenPorts: [{ target: 80 }, { target: 81 }] });
    await bed.run();
    expect(portsIn(bed)).toEqual([65_532, 65_533, 65_534, 65_535]);
    expect(bed.events.get('n1')).toEqual([]);
  });

  it('blocks a replica for which no port is left, and places it when one comes free', async () => {
    const bed = await withWeb({ replicas: 2, chosenPorts }, { nodes: { n1: withFree(2) } });
    bed.define('api', { chosenPorts });
    expect((await bed.run()).status('api')).toMatchObject({
      condition: 'blocked',
      summary: expect.stringContaining('no port from 61000 to 65535 is free'),
    });
    bed.define('web', { replicas: 1 });
    expect((await bed.run()).running('api')).toEqual(['v1']);
  });

  it.each(['replicated', 'global'] as const)('updates a %s service start-first on its only node', async (mode) => {
    const bed = await withWeb({ mode, chosenPorts, update: START_FIRST }, { nodes: 1 });
    const serving = extremes(bed, () => bed.unended.filter(({ state }) => state === 'running').length);
    bed.define('web', { image: 'v2' });
    await bed.run(60);
    expect(bed.running('web')).toEqual(['v2']);
    expect(serving).toEqual({ least: 1, most: 2 });
  });

  it('gives such a task to no older agent, and says so', async () => {
    const bed = await withWeb({ chosenPorts }, { nodes: { n1: { labels: { 'berth.agent.level': '' } } } });
    expect(bed.status('web').summary).toContain('the agent must be upgraded to apply chosenPorts');
  });
});
