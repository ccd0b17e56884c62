import type { EpochMs } from '../../lib/time.ts';
import type { LeaseBed } from '../beds/scaler-lease.ts';
import { Functions } from './run-scaler-history.ts';
import { countsOf, seenIn } from './scaler-counts.ts';
import { calm, happen } from './scaler-happenings.ts';

/** Lets everything settle, with a tick every four minutes and one long break. Returns what is still wrong then. */
export async function afterQuietTicks(bed: LeaseBed): Promise<string[]> {
  const { world } = bed;
  const functions = new Functions(bed);
  bed.limit = undefined;
  bed.extra = { ...bed.extra, maxNodesDownPerTick: undefined, maxNodesUpPerTick: undefined };
  calm(bed);
  if (world.group) world.group = { ...world.group, steady: true, terminateSuspended: false };
  for (const node of world.nodes.values()) bed.changeNode(node.name, { ready: true });
  const problems: string[] = [];
  for (let round = 0; round < 12; round++) {
    for (const { name } of world.servers.values()) bed.removeServer(name);
    happen(bed, { kind: 'clean-up' });
    happen(bed, { kind: 'join' });
    // A pool whose orders have failed several times tries again after hours.
    bed.now = (bed.now + (round === 4 ? 6 * 60 : 4) * 60_000) as EpochMs;
    await functions.tick();
    problems.push(...world.log.violations);
  }
  const { active, target, held } = countsOf(seenIn(bed));
  const room = world.group === undefined ? Number.POSITIVE_INFINITY : world.group.max - held;
  const undone = world.ledger.pendingDeletions.filter(({ node }) => !isKeptByLimits(bed, node));
  const draining = [...world.nodes.values()].filter(
    ({ name, annotations }) => Object.keys(annotations).length > 0 && !isKeptByLimits(bed, name),
  );
  if (bed.kind === 'minikube') return problems;
  if (active !== Math.min(target, room))
    problems.push(`${active} are active of ${target}, ${held} are held, room ${room}`);
  if (draining.length > 0) problems.push(`nodes are left draining: ${draining.map(({ name }) => name).join(', ')}`);
  if (undone.length > 0) problems.push('the ledger is not empty');
  return problems;
}

/**
 * True if the group was fixed at its size after a node's termination had been recorded. Berth can then neither end the node
 * nor replace it, and its status must say so.
 */
function isKeptByLimits({ world: { group, ledger }, objects }: LeaseBed, name: string | undefined): boolean {
  const isFixed = group !== undefined && group.desired <= group.min && group.desired >= group.max;
  const isReported = JSON.stringify(objects ?? []).includes(`node ${name} is empty but is kept because`);
  return isFixed && isReported && ledger.pendingDeletions.some(({ node }) => node === name);
}
