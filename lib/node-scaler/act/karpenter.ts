import { attempt, mayBegin, type ObjectContext, type TickContext, updateLedger } from '../context/tick-context.ts';
import { type Annotations, NODE_ANNOTATIONS } from '../state/annotations.ts';
import { type KarpenterPool, type Ledger, type ObservedNode, POD_ANNOTATIONS } from '../state/observation.ts';

/**
 * Stops Karpenter from launching machines for a NodePool. The pool is first recorded in the ledger, so that it is
 * reopened even if the GameServerNode is deleted. A failure stops the tick, because Karpenter would replace every
 * drained node.
 */
export async function closePool(context: TickContext, pool: KarpenterPool): Promise<void> {
  if (!(await recordAndClosePool(context, pool))) context.halted = true;
}

async function recordAndClosePool(context: TickContext, pool: KarpenterPool): Promise<boolean> {
  const { name } = pool;
  const { closedPool } = context.ledger;
  // The ledger holds only one closed NodePool, so one that the spec named earlier has to be reopened first.
  if (!mayBegin(context, 'closePool') || (closedPool !== undefined && closedPool !== name)) return false;
  if (closedPool === undefined && !(await updateLedger(context, (ledger) => ({ ...ledger, closedPool: name }))))
    return false;
  if (pool.isClosed) return true;
  if (!mayBegin(context, 'closePool')) return false;
  const { ok } = await attempt(context, 'closePool', name, async () =>
    context.cluster.karpenter?.setClosed(pool, true),
  );
  if (ok) context.actions.push({ kind: 'pool-closed', pool: name });
  return ok;
}

/**
 * Lets Karpenter launch machines again by removing Berth's limit from a NodePool. Then removes the pool from the
 * ledger.
 */
export async function openPool(context: ObjectContext, name: string): Promise<void> {
  const { karpenter } = context.cluster;
  const opened = await attempt(context, 'openPool', name, async () => {
    const pool = (await karpenter?.list())?.find((one) => one.name === name);
    if (pool?.limitSetBy !== 'berth') return false;
    await karpenter?.setClosed(pool, false);
    return true;
  });
  if (!opened.ok) return;
  if (opened.value) context.actions.push({ kind: 'pool-opened', pool: name });
  if (context.ledger.closedPool === name) await updateLedger(context, withoutClosedPool);
}

export function withoutClosedPool({ closedPool: _, ...rest }: Ledger): Ledger {
  return rest;
}

/**
 * The annotations that keep Karpenter from consolidating a node while it is cordoned, which would evict its Jobs and sessions.
 * Somebody else's `do-not-disrupt` is neither taken over nor removed.
 */
export function doNotDisruptAnnotations({ annotations }: ObservedNode, isWanted: boolean): Annotations {
  const [guarded, doNotDisrupt] = [NODE_ANNOTATIONS.guarded, POD_ANNOTATIONS.doNotDisrupt];
  if (isWanted) return annotations[doNotDisrupt] === undefined ? { [guarded]: 'true', [doNotDisrupt]: 'true' } : {};
  return annotations[guarded] === undefined ? {} : { [guarded]: null, [doNotDisrupt]: null };
}
