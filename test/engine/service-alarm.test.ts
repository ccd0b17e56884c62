import { expect, it, onTestFinished } from 'vitest';
import type { EpochMs } from '../../lib/time.ts';
import { startEngine } from '../../local/engine.ts';
import type { BusEvent } from '../../local/event-bus/server.ts';
import { MovableClock } from '../../local/functions/movable-clock.ts';
import { byType, synthesized } from '../beds/synthesized.ts';
import { berthCommand } from '../support/command.ts';

it('the deployed scheduler tells the bus of a blocked service, and writes the metric once that has lasted', async () => {
  const [clock, events, lines] = [new MovableClock(), [] as BusEvent[], [] as string[]];
  const engine = await startEngine({
    scheduler: true,
    functionClock: clock,
    onEvent: (event) => events.push(event),
    onLog: ({ line }) => lines.push(line),
  });
  onTestFinished(() => engine.stop());
  const berth = (line: string) => berthCommand(engine.env, line.split(' '), 'services: { web: { image: a } }');
  const { status, err } = await berth('apply -f - --stack s --pool prod --create --detach');
  expect(status, err).toBe(0);
  const detail = { pool: 'prod', serviceId: 's_web', health: 'blocked' };
  await expect.poll(() => events).toMatchObject([{ detailType: 'Service Health Changed', detail }]);

  const schedules = byType(synthesized({ scheduler: true }).functions, 'AWS::Scheduler::Schedule');
  const [target] = schedules.flatMap(([id, { Properties }]) =>
    id.includes('ServiceCheck') ? [Properties.Target] : [],
  );
  const { Input } = target as { Input: string };
  for (const minutes of [1, 16]) {
    clock.set((Date.now() + minutes * 60_000) as EpochMs);
    await engine.functions.get('Scheduler')?.invoke(JSON.parse(Input));
  }
  await expect.poll(() => lines.filter((line) => line.includes('"scheduler.services_unhealthy":1'))).toHaveLength(1);
  expect(lines.join()).toMatch(/service is unhealthy.*s_web/);
  expect(lines.join()).not.toContain('could not be read');
});
