import { expect, it } from 'vitest';
import { payloadText, templateSchema } from '../model/template.ts';
import type { Drivers } from './drivers/driver.ts';
import { Janitor } from './janitor.ts';
import { findRemovableContainers, type ImageUse, imagesToKeep } from './leftovers.ts';
import { AGENT } from './options.ts';
import { Problems } from './problems.ts';
import type { TaskRecord } from './record.ts';

const template = templateSchema.parse({ image: 'shop' });

/** Returns a task record of release `number`, which started at hour `number`. The task has ended unless `ranMs` is undefined. */
function recordOf(number: number, ranMs?: number, desiredState = 'shutdown'): TaskRecord {
  const at = number * 3_600_000;
  const payload = payloadText({ template: `${number}`.repeat(32), sequence: number, failures: 0, delaySeconds: 0 });
  return {
    ...{ name: `t${number}`, template, handle: 'h', imageId: `image ${number}`, seenAt: at, startedAt: at },
    ...(ranMs === undefined ? { wanted: 'run' } : { wanted: 'gone', end: { state: 'shutdown' }, endedAt: at + ranMs }),
    task: { serviceId: 'web', slotKey: 'web#1', createdAt: at, payload, desiredState },
  } as unknown as TaskRecord;
}
const NOW = 3 * 3_600_000;

it.each<[string, TaskRecord[], number, string[]]>([
  ['those before the last two releases', [recordOf(1, 0), recordOf(2, 0), recordOf(3)], NOW, ['t1']],
  ['all of a removed service', [recordOf(2, 0), recordOf(3, 0, 'remove')], NOW, ['t3', 't2']],
  ['none whose end Berth has not seen', [{ ...recordOf(3, 0, 'remove'), wanted: 'stop' }], NOW, []],
  ['none of a job that has just ended', [recordOf(3, 0)], NOW + AGENT.keptContainerMs - 1, []],
  ['all of a service that has left', [recordOf(3, 0)], NOW + AGENT.keptContainerMs, ['t3']],
  ['none twice', [{ ...recordOf(3, 0, 'remove'), isRemoved: true }], NOW, []],
])('of the ended containers, an agent removes %s', (_what, records, now, names) => {
  expect(findRemovableContainers(records, now).map(({ name }) => name)).toEqual(names);
});

it.each<[string, number, string, string[]]>([
  ['keeps them while its slot waits for the node', AGENT.keptImageMs - 1, 'running', []],
  ['removes them after three days', AGENT.keptImageMs, 'running', ['t3']],
  ['removes them at once with the service', 0, 'remove', ['t3']],
])('if an ended container has unnamed volumes, an agent %s', (_what, afterMs, desiredState, names) => {
  const record = { ...recordOf(3, 0, desiredState), imageVolumes: ['/data'] };
  expect(findRemovableContainers([record], NOW + afterMs).map(({ name }) => name)).toEqual(names);
});

const idsOf = (uses: ImageUse[]) => uses.map(({ imageId }) => imageId);

it('an agent keeps the last image that ran stably, however many releases fail after it', () => {
  let uses = imagesToKeep([], [recordOf(1, AGENT.stayedUpMs)], NOW);
  for (const number of [2, 3, 4, 5]) uses = imagesToKeep(uses, [recordOf(number, 8000)], NOW);
  expect(idsOf(uses)).toEqual(['image 5', 'image 4', 'image 1']);
  for (const number of [6, 7]) uses = imagesToKeep(uses, [recordOf(number, AGENT.stayedUpMs)], NOW);
  expect(idsOf(uses)).toEqual(['image 7', 'image 6']);
});

it.each([
  ['ended', recordOf(1, 3_600_000)],
  ['not served again', recordOf(1)],
])(
  'time in which a task was not observed does not make its image count as stable: the task has %s',
  (_what, record) => {
    const after = (ms: number) => imagesToKeep([], [{ ...record, sightedAt: record.seenAt + ms }], NOW)[0]?.hasStayedUp;
    expect([after(8000), after(AGENT.stayedUpMs)]).toEqual([false, true]);
  },
);

it('an agent stops keeping the images of a removed service at once, and those of an idle service after days', () => {
  const uses = imagesToKeep([], [recordOf(1, 0)], NOW);
  expect(imagesToKeep(uses, [recordOf(1, 0, 'remove')], NOW)).toEqual([]);
  expect(idsOf(imagesToKeep(uses, [], NOW + AGENT.keptImageMs - 1))).toEqual(['image 1']);
  expect(imagesToKeep(uses, [], NOW + AGENT.keptImageMs)).toEqual([]);
  expect(idsOf(imagesToKeep(uses, [recordOf(1)], NOW + AGENT.keptImageMs))).toEqual(['image 1']);
});

it('a removal that fails is logged, and tried again later', async () => {
  const lines: string[] = [];
  const answers = [() => Promise.reject(new Error('device is busy')), () => Promise.resolve()];
  const janitor = new Janitor({
    stateDir: '/nowhere',
    drivers: { container: { logOf: async () => undefined, remove: () => answers.shift()?.() } } as unknown as Drivers,
    problems: new Problems((line) => lines.push(line)),
    onContainerRemoved: (name) => lines.push(`removed ${name}`),
    onRecordRemoved: () => undefined,
    onIdle: () => undefined,
  });
  for (const now of [NOW, NOW + 1, NOW + AGENT.heartbeatMs]) {
    janitor.beginRemovals([recordOf(3, 0, 'remove')], now);
    await Promise.all(janitor.removals);
  }
  expect(lines).toEqual(['cannot remove t3, trying again: device is busy', 'removed t3', 'can remove t3 again']);
});
