import { expect, it } from 'vitest';
import { RUN_SEED, USER_HISTORIES, USER_HISTORIES_MS } from '../../support/tries.ts';
import { type PromiseName, play } from './history.ts';
import { reportOf } from './report.ts';
import { drawQuickStory, drawStory } from './story.ts';

// To play one history again: SEED=… HISTORIES=1 npx vitest run test/scheduler/user-view
it('random histories keep the promises, and recover when the faults end', {
  timeout: USER_HISTORIES_MS,
}, async () => {
  const seeds = new Map<PromiseName, number[]>();
  for (let seed = RUN_SEED; seed < RUN_SEED + USER_HISTORIES; seed++) {
    const { breaches } = await play(drawStory(seed));
    for (const promise of breaches.keys()) seeds.set(promise, [...(seeds.get(promise) ?? []), seed]);
  }
  const reports: string[] = [];
  for (const [promise, broken] of seeds) {
    const head = `"${promise}" is broken in ${broken.length} of ${USER_HISTORIES} histories, such as ${broken.slice(0, 8).join(', ')}`;
    reports.push(`${head}\n${await reportOf(broken[0] as number, promise)}`);
  }
  expect([...seeds.keys()], reports.join('\n\n')).toEqual([]);
});

it('a bad release blames no node although a slot has given up its move to it, and is healthy', async () => {
  expect([...(await play(drawQuickStory(821_383_426))).breaches.keys()]).toEqual([]);
});

it('the last replica is spared for a restart whose slot matches no node any more', async () => {
  expect([...(await play(drawQuickStory(196_823_023))).breaches.keys()]).toEqual([]);
});

it('a drained node does not hide that a global service has only one replica left', async () => {
  expect([...(await play(drawQuickStory(1_811_183_259))).breaches.keys()]).toEqual([]);
});

it.each([
  ['a reboot does not make a crashing release the target of a rollback', 260_109_057],
  ['a release whose tasks keep vanishing is not shown as running', 1_148_253_290],
  ['a lost node does not let a crashing release blame a sound one', 260_107_005],
  ['a task that only seemed to run on a dead node leaves no sound one blamed', 1_355_454_135],
  ['a task that waits for its successor on a dead node counts as running until Berth can know', 1_277_233_750],
  ['a scale-down keeps the lowest slot although only a higher one has started', 1_277_234_779],
  ['a node whose runtime is down does not hide that a global service has only one replica left', 1_084_400_619],
])('%s', async (_name, seed) => {
  expect([...(await play(drawQuickStory(seed))).breaches.keys()]).toEqual([]);
});

it.each([
  ['a drain moves a rolled-back service in the order of its updates', 1_353_414_399],
  ['a drain during a rollback follows the order of the rollback', 44_226_744],
  ['the hung tasks of a removed service count when it is applied again', 44_228_584],
  ['a start-first move that was called off begins with the first delay again', 44_229_151],
])('%s', async (_name, seed) => {
  expect([...(await play(drawStory(seed))).breaches.keys()]).toEqual([]);
});
