import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { NODE_ANNOTATIONS } from '../../lib/node-scaler/state/annotations.ts';
import type { Kubectl } from '../support/kubectl.ts';
import { CORDONED, KubectlBed } from './kubectl-bed.ts';

/** The node scaler as operators use it: they write objects with kubectl, the deployed bundle ticks, and they read the status. */

const EXAMPLE = fileURLToPath(new URL('../../deploy/kubernetes/examples/pool.yaml', import.meta.url));

let bed: KubectlBed;
let kubectl: Kubectl;

beforeAll(async () => {
  bed = await KubectlBed.start();
  ({ kubectl } = bed);
});
afterEach(async () => {
  await kubectl.say('delete', 'gsn', '--all');
  expect(bed.outside.violations).toEqual([]);
});
afterAll(() => bed?.stop());

test('the example of deploy/kubernetes reaches its target', async () => {
  await bed.addNodegroup('gameserver');
  expect(await kubectl.say('apply', '-f', EXAMPLE)).toBe('gameservernode.stable.agones.dev/game created\n');
  expect((await bed.berth('status')).out).toMatch(/\ngame +- .+ NotSeenYet +-\n/);
  const { status, out } = await bed.berth('check');
  expect(status).toBe(0);
  expect(out).toMatch(/\ngame +eks, group of 2 \(0 to 10\) +3 +2 +0 +0 +0 +ScalingUp +12 at Fri 2026-01-16 16:55 /);
  expect(out).toContain('\ngame: would order 1 node\n');

  await bed.pass(2);
  expect(await bed.shown('game')).toMatchObject({
    TARGET: '3',
    SOURCE: 'base',
    ACTIVE: '2',
    PENDING: '1',
    DRAINING: '0',
    PROVIDER: 'eks',
    VALID: 'True',
    HEALTH: 'AsExpected',
    HELD: '0',
    STATE: 'ScalingUp',
    AGE: '2m',
  });
  await bed.pass(3);
  expect(await bed.shown('game')).toMatchObject({ ACTIVE: '3', PENDING: '0', STATE: 'AtTarget' });
  expect([...(await bed.nodes('gameserver')).values()]).toEqual(['Ready', 'Ready', 'Ready']);

  const description = await kubectl.say('describe', 'gsn', 'game');
  expect(description).toMatch(/Message: +3 active, 0 pending, 0 draining, target 3\n[\s\S]*?Type: +AtTarget\n/);
  expect(description).toMatch(/Next Transition:\n +At: +2026-01-16T15:55:00[\d.]*Z\n +Target:\n +Replicas: +12\n/);
  expect(description).toMatch(/Normal +NodesOrdered .+ berth-node-scaler +1 more node is ordered\n/);
  // It would be a heading with nothing below it.
  expect(description).not.toContain('Drains:');
  expect((await bed.berth('status')).out).toMatch(
    /\ngame +eks, group of 3 \(0 to 10\) +3 +3 +0 +0 +0 +AtTarget +12 at Fri 2026-01-16 16:55 /,
  );
  expect((await bed.berth('check')).out).toContain('\ngame: would do nothing\n');
});

test('a pool that is scaled down keeps a node until its game ends', async () => {
  const name = 'shrinking';
  await bed.startPool(name, { games: 1 });
  await kubectl.say('scale', 'gsn', name, '--replicas', '0');
  expect((await bed.berth('check')).out.match(/would cordon node/g)).toHaveLength(2);
  await bed.pass(2);
  const [played = 'none', ...others] = await bed.cordoned(name);
  expect(others).toEqual([]);
  await bed.pass(10);
  expect(await bed.shown(name)).toMatchObject({ TARGET: '0', ACTIVE: '0', DRAINING: '1', STATE: 'ScalingDown' });
  expect(await kubectl.say('describe', 'gsn', name)).toMatch(new RegExp(`Drains:\n(?:.*\n)*? +Node: +${played}\n`));
  const note = new RegExp(
    `\n${name}: draining for 11 min: ${played} waits: 1 server with a session .default/${name}-1.\n`,
  );
  expect((await bed.berth('status')).out).toMatch(note);

  bed.endGames(name);
  await bed.pass(3);
  expect(await bed.nodes(name)).toEqual(new Map());
  expect(await bed.shown(name)).toMatchObject({ TARGET: '0', ACTIVE: '0', DRAINING: '0', STATE: 'AtTarget' });
  expect(await bed.reasons(name)).toEqual(new Set(['NodeCordoned', 'ServerDeleted', 'MachineEnded', 'NodeRemoved']));
});

test('a node that an operator cordons is replaced and kept, and counts again once the operator uncordons it', async () => {
  const name = 'held';
  await bed.startPool(name);
  const [node = 'none'] = (await bed.nodes(name)).keys();
  await kubectl.say('cordon', node);
  await bed.pass(4);
  expect(await bed.shown(name)).toMatchObject({
    TARGET: '2',
    ACTIVE: '2',
    HELD: '1',
    DRAINING: '0',
    STATE: 'AtTarget',
  });
  expect((await bed.berth('status')).out).toMatch(/\nheld +eks, group of 3 \(0 to 10\) +2 +2 +0 +0 +1 +AtTarget/);

  await kubectl.say('scale', 'gsn', name, '--replicas', '0');
  await bed.pass(6);
  expect(await bed.nodes(name)).toEqual(new Map([[node, CORDONED]]));
  expect(await kubectl.say('get', 'node', node, '-o', 'yaml')).not.toContain(NODE_ANNOTATIONS.cordonedBy);
  await kubectl.say('scale', 'gsn', name, '--replicas', '1');
  await kubectl.say('uncordon', node);
  await bed.pass(1);
  expect(await bed.nodes(name)).toEqual(new Map([[node, 'Ready']]));
  expect(await bed.shown(name)).toMatchObject({
    TARGET: '1',
    ACTIVE: '1',
    PENDING: '0',
    HELD: '0',
    STATE: 'AtTarget',
  });
});

/** Starts a pool and scales it to 0: two nodes are cordoned, and a game is played on one of them. */
async function startDrain(name: string, spec: object = {}): Promise<void> {
  await bed.startPool(name, { games: 1, spec });
  await kubectl.say('scale', 'gsn', name, '--replicas', '0');
  await bed.pass(1);
  expect(await bed.cordoned(name)).toHaveLength(2);
}

describe('kubectl edit', () => {
  const evening = {
    name: 'evening',
    timezone: 'Europe/Berlin',
    cron: '0 17 * * FRI',
    durationMinutes: 60,
    replicas: 1,
  };
  const edit = async (name: string, script: string) => {
    expect(await kubectl.edit('gsn', name, script)).toMatchObject({ code: 0, stderr: '' });
  };

  test('with an invalid field names the field, and the drains go on by the last valid spec', async () => {
    const name = 'edited';
    await startDrain(name, { schedules: [evening] });
    bed.endGames(name);
    const asked = bed.outside.requests.length;
    const wrong = [
      {
        script: 's/cron: .*/cron: 0 17 * * 5-1/',
        back: 's/cron: .*/cron: 0 17 * * FRI/',
        reason: 'InvalidSpec',
        message: 'spec.schedules[0].cron: expected an ascending range in the day of week',
      },
      {
        script: 's/Europe.Berlin/Europe\\/Atlantis/',
        back: 's/Atlantis/Berlin/',
        reason: 'InvalidSpec',
        message: 'spec.schedules[0].timezone: expected an IANA time zone such as Europe/Berlin, got "Europe/Atlantis"',
      },
      {
        script: 's/nodegroup: edited/nodegroup: elsewhere/',
        back: 's/nodegroup: elsewhere/nodegroup: edited/',
        reason: 'InvalidConfig',
        message: 'spec.config.nodegroup: cluster local has no node group elsewhere: correct the name, or create it',
      },
    ];
    let mend = '';
    for (const { script, back, reason, message } of wrong) {
      await edit(name, `${mend}${script}`);
      mend = `${back}; `;
      await bed.pass(1);
      expect(await bed.shown(name)).toMatchObject({ TARGET: '0', VALID: 'False', HEALTH: 'AsExpected' });
      const description = (await kubectl.say('describe', 'gsn', name)).replace(/\s+/g, ' ');
      expect(description).toMatch(new RegExp(` Reason: ${reason} Status: False Type: Valid `));
      // The message stands in the condition and in the event.
      expect(description.split(message)).toHaveLength(3);
      expect(description).toContain(`Warning ${reason} `);
      for (const command of ['status', 'check']) {
        const { status, out } = await bed.berth(command);
        expect({ command, status }).toEqual({ command, status: 3 });
        expect(out).toContain(`\n${name}: ${reason}: `);
        expect(out).toContain(message);
      }
    }
    expect(bed.changes(asked)).toContainEqual(expect.stringMatching(/^delete nodes /));

    await edit(name, mend);
    await bed.pass(1);
    expect(await bed.reasons(name)).toContain('Accepted');
    await bed.pass(2);
    expect(await bed.nodes(name)).toEqual(new Map());
    expect(bed.changes(asked)).toContainEqual(expect.stringMatching(/^delete nodes /));
    const { status, out } = await bed.berth('status');
    expect(status, out).toBe(0);
  });

  test('that breaks the schema is rejected by the API server with the name of the field', async () => {
    const name = 'rejected';
    await bed.startPool(name);
    const { code, stderr } = await kubectl.edit('gsn', name, 's/provider: eks/provider: oke/');
    expect(code).toBe(1);
    // kubectl keeps the rejected edit in a file, with the reason at its top.
    const [, copy = ''] = /stored to "(.+)"/.exec(stderr) ?? [];
    expect(readFileSync(copy, 'utf8')).toMatch(
      /^# \* spec\.provider: Invalid value: "oke": expected one of auto, eks, /m,
    );
    const patch = ['patch', 'gsn', name, '--type', 'merge', '--patch', '{"spec":{"replicas":-1}}'];
    expect(await kubectl.rejection(...patch)).toContain('spec.replicas: Invalid value: -1: ');
    await bed.pass(1);
    expect(await bed.shown(name)).toMatchObject({ TARGET: '2', ACTIVE: '2', VALID: 'True' });
  });
});

test('an object that is deleted during a drain leaves its nodes cordoned, and a new one goes on from there', async () => {
  const name = 'deleted';
  await startDrain(name);
  await kubectl.say('delete', 'gsn', name);
  const asked = bed.outside.requests.length;
  await bed.pass(5);
  expect(await bed.cordoned(name)).toHaveLength(2);
  expect(bed.changes(asked)).toEqual([]);

  await bed.apply(name, { replicas: 1 });
  await bed.pass(1);
  // The node with the game is uncordoned.
  expect(await bed.reasons(name)).toContain('NodeUncordoned');
  await bed.pass(2);
  expect([...(await bed.nodes(name)).values()]).toEqual(['Ready']);
  expect(await bed.shown(name)).toMatchObject({ TARGET: '1', ACTIVE: '1', DRAINING: '0', STATE: 'AtTarget' });
  expect(bed.outside.killedSessions).toEqual([]);
});

test('only the older of two objects for one pool takes effect, and the newer reports the conflict', async () => {
  const name = 'shared';
  await bed.startPool(name);
  await bed.apply('newer', { replicas: 0, config: { nodegroup: name } });
  await bed.pass(2);
  expect(await bed.shown(name)).toMatchObject({ TARGET: '2', ACTIVE: '2', VALID: 'True', STATE: 'AtTarget' });
  expect(await bed.shown('newer')).toMatchObject({
    TARGET: '',
    VALID: 'False',
    HEALTH: 'ConflictingGameServerNode',
  });
  const message =
    'the older object shared selects the same node group (nodegroup shared): delete one, or select another node group';
  expect(await kubectl.say('describe', 'gsn', 'newer')).toMatch(
    new RegExp(`Warning +ConflictingGameServerNode .*${message.replace(/[()]/g, '\\$&')}`),
  );
  for (const command of ['status', 'check']) {
    const { status, out } = await bed.berth(command);
    expect(status).toBe(3);
    expect(out).toContain(`\nnewer: ConflictingGameServerNode: spec.config: ${message}\n`);
  }
  await kubectl.say('delete', 'gsn', name);
  await bed.pass(4);
  expect(await bed.shown('newer')).toMatchObject({ TARGET: '0', ACTIVE: '0', VALID: 'True', STATE: 'AtTarget' });
  expect(await bed.nodes(name)).toEqual(new Map());
});
