import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { compileFunction } from 'node:vm';
import { build, type Plugin } from 'esbuild';
import { expect, it } from 'vitest';
import { MACHINE, type Machine } from '../beds/stepped-appliers.ts';
import { explore } from '../models/interleavings.ts';
import type { Property } from '../models/pool-properties.ts';
import { SEARCHES } from '../models/searches.ts';

/** A file of lib/plan-applier, a text that it holds once, and the replacement. */
type Edit = readonly [file: string, text: string, replacement: string];

const pathOf = (file: string) => fileURLToPath(new URL(`../../lib/plan-applier/${file}.ts`, import.meta.url));

/** The steps of the applier, bundled with one edit. */
async function mutated([file, text, replacement]: Edit): Promise<Machine> {
  const pieces = readFileSync(pathOf(file), 'utf8').split(text);
  expect(pieces.length - 1, `${file}.ts must hold "${text}" once; adapt the mutation to the code`).toBe(1);
  const edit: Plugin = {
    name: 'edit',
    setup: ({ onLoad }) =>
      onLoad({ filter: new RegExp(`plan-applier.${file}\\.ts$`) }, () => ({
        contents: pieces.join(replacement),
        loader: 'ts',
      })),
  };
  const { outputFiles } = await build({
    entryPoints: [pathOf('steps')],
    bundle: true,
    platform: 'node',
    packages: 'external',
    write: false,
    logLevel: 'error',
    plugins: [edit],
  });
  const module = { exports: {} };
  compileFunction(outputFiles[0]?.text ?? '', ['module', 'require'])(module, createRequire(import.meta.url));
  return { ...MACHINE, ...module.exports };
}

const MUTATIONS: readonly (readonly [Property, string, keyof typeof SEARCHES, Edit])[] = [
  [
    'No overcommit',
    'a volume is taken before another node releases it',
    'volume',
    ['links', 'this.earlyReleases.add(release)', ''],
  ],
  [
    'No overcommit',
    'a large node takes before it releases',
    'largeNode',
    ['ties', 'groupsByNode(state, freed),', 'groupsByNode(state, wholePlan.takes), ...groupsByNode(state, freed),'],
  ],
  [
    'By the rules',
    'a stop releases a task that has ended',
    'tooMuch',
    ['carry-out', '!task.released && !isTerminal(task.state) && ', ''],
  ],
  [
    'Books add up',
    'a task changes without its account',
    'largeNode',
    ['working-state', 'resourceChangeOf(changes)', 'resourceChangeOf(changes.slice(1))'],
  ],
  [
    'One task a slot',
    'a task is placed before another node stops the one that it replaces',
    'slots',
    ['ties', 'tiedTogether(groupsOfMove(state, move)', 'tiedTogether(groupsOfMove(state, move).reverse()'],
  ],
  [
    'By the rules',
    'a decision trusts a task that is older than its account',
    'tooMuch',
    ['working-state', "this.#miss('task', key)", ''],
  ],
  [
    'By the rules',
    'a rejection trusts an account that was read together with an ended task',
    'crowded',
    ['working-state', 'end >= round', 'end > round'],
  ],
  [
    'By the rules',
    'a rejection trusts a volume that is older than an ended task',
    'volume',
    ['links', 'this.#state.rereadIfStale', 'void '],
  ],
  [
    'By the rules',
    'a volume forgets a stopped writer that still runs',
    'stoppingWriter',
    ['working-state', 'this.#withStoppedTasks(volume, changes)', 'volume'],
  ],
  [
    'By the rules',
    'an applier remembers items after a rival has committed',
    'slots',
    ['steps', 'pool !== undefined || isUndecided', 'isUndecided'],
  ],
  [
    'Whole',
    'a decision outlives the fence that it has read',
    'fences',
    ['steps', 'pool !== undefined || isUndecided', 'pool !== undefined'],
  ],
  [
    'Whole',
    'an all-at-once plan is committed node by node',
    'operator',
    ['evaluate-plan', 'plan.allAtOnce && rejections.size > 0', 'false'],
  ],
  ['Whole', 'a part ignores the incarnation', 'removal', ['carry-out', 'account.incarnation !== incarnation', 'false']],
  ['Whole', 'a plan ends before its last part', 'largeNode', ['parts', 'from === open.total', 'from > 0']],
  [
    'Whole',
    'a part ignores that its service was removed',
    'removal',
    ['carry-out', 'pool.removedServices?.includes(order.serviceId)', 'false'],
  ],
  [
    'Once',
    'a plan is opened without a condition on its result',
    'three',
    ['open-plan', "state.put('result', planId, { openIn: pool.pool });", ''],
  ],
  [
    'Once',
    'the end of a plan changes the result that was decided',
    'removal',
    [
      'parts',
      '{ result, fingerprint }',
      '{ result: { ...result, index: Math.max(result.index, state.pool.index) }, fingerprint }',
    ],
  ],
  [
    'Counted once',
    'the commit point takes no mark',
    'marks',
    ['open-plan', 'of members) writeFenceAndRateLimit(state, plan, decision);', 'of members);'],
  ],
  ['Counted once', 'a part overrules an operator', 'marks', ['carry-out', 'if (keepsEligibility) return;', '']],
  [
    'In order',
    'a batch is evaluated backwards',
    'crowded',
    ['evaluate-batch', ': run.pending)', ': run.pending.toReversed())'],
  ],
  [
    'Nothing lost',
    'a plan is answered before its commit is certain',
    'crowded',
    ['steps', 'storedResult(run, delivery);', 'run.sent[0] ?? storedResult(run, delivery);'],
  ],
  [
    'Ends',
    'only its own message carries a plan on',
    'deadLetters',
    [
      'steps',
      'if (cannotAbandon(run, open))',
      'if (cannotAbandon(run, open) || (open && open.planId !== run.pending[0]?.planId))',
    ],
  ],
  [
    'Ends',
    'a part keeps asking for a core that is withdrawn',
    'largeNode',
    ['working-state', '!this.#base.known.get(id)?.hasCancelled', 'true'],
  ],
  [
    'Ends',
    'an applier learns nothing from a cancelled commit',
    'volume',
    ['steps', 'afterCancellation({ ...run, sent }, response)', 'run'],
  ],
  [
    'Atomic moves',
    'a part holds only one group',
    'laneMoves',
    ['parts', 'splitWhereUntied(ties, steps)', '[steps.slice(0, 1)]'],
  ],
  ['Atomic moves', 'lanes ignore ties', 'laneMoves', ['lanes', "['plan', 'move']", '[]']],
  ['One task a slot', 'two lanes share a slot', 'laneSlot', ['lanes', 'vacatedSlots.size > 0', 'false']],
  ['No overcommit', 'two lanes share a volume', 'laneVolume', ['lanes', "keys.push('#volumes')", '']],
  ['Whole', 'a stage ends before its last lane', 'lanes', ['parts', 'lanes.length > 0', 'lanes.length > 1']],
  [
    'Whole',
    'nobody marks the tasks of a removed service',
    'laneRemovals',
    ['parts', ' ?? markTasksOfRemovedServices(context)', ''],
  ],
  [
    'Counted once',
    'a mark of a batch overrules an operator',
    'laneVolume',
    ['evaluate-plan', 'state.versionRead(account)', 'account.version + 1'],
  ],
];

it.each(MUTATIONS)(
  'the search of interleavings finds a violation of "%s" if the code is changed so that %s',
  async (property, _mistake, search, edit) => {
    const machine = await mutated(edit);
    expect(() => explore(SEARCHES[search], machine)).toThrow(new RegExp(`^${property}: `));
  },
);
