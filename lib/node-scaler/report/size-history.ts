import * as z from 'zod/mini';
import { canonicalJson } from '../../hash.ts';
import { describeTarget } from '../../model/group-target.ts';
import type { GroupSize, HistoryEvent } from '../../model/history.ts';
import { historyEvent } from '../../model/history-event.ts';
import type { Clock, EpochMs } from '../../time.ts';
import type { Objects } from '../state/ports.ts';

const statusSchema = z.object({
  effectiveTarget: z.number(),
  provider: z.optional(z.object({ name: z.optional(z.string()) })),
  targetSource: z.optional(z.unknown()),
  nodes: z.object({ active: z.number(), pending: z.number(), draining: z.number() }),
});

/**
 * Wraps `objects` to emit a history event whenever a status write changes a group's target or node counts, and when a
 * move of tasks is cancelled. It compares with the status that was listed, so it needs no extra request or stored
 * state.
 */
export function withSizeEvents(
  objects: Objects,
  { cluster, clock }: { readonly cluster: string; readonly clock: Clock },
  emit: (event: HistoryEvent) => void,
): Objects {
  const statuses = new Map<string, unknown>();
  return {
    createEvent(event) {
      const { reason, object, at } = event;
      if (reason === 'MoveCalledOff') {
        const message = `In node group ${object.name}, ${event.message}.`;
        emit(
          historyEvent(
            {
              cluster,
              group: object.name,
              ...poolIn(statuses.get(object.uid)),
              at,
              kind: 'tasks-moving',
              level: 'warning',
              message,
            },
            message,
          ),
        );
      }
      return objects.createEvent(event);
    },
    async list() {
      const listed = await objects.list();
      for (const { uid, status } of listed ?? []) statuses.set(uid, status);
      return listed;
    },
    async writeStatus(object, status) {
      await objects.writeStatus(object, status);
      const event = groupScaledEvent({ cluster, group: object.name, at: clock() }, statuses.get(object.uid), status);
      statuses.set(object.uid, status);
      if (event) emit(event);
    },
  };
}

const demandSchema = z.object({ demand: z.object({ pool: z.string() }) });

/** The pool that an agent group serves, so that the events of that pool include the group's. */
function poolIn(status: unknown): { readonly pool?: string } {
  return demandSchema.safeParse(status).data?.demand ?? {};
}

function groupScaledEvent(
  subject: { readonly cluster: string; readonly group: string; readonly at: EpochMs },
  before: unknown,
  after: unknown,
): HistoryEvent | undefined {
  const [old, now] = [before, after].map((status) => statusSchema.safeParse(status).data);
  if (!now) return undefined;
  const size: GroupSize = { target: now.effectiveTarget, ...now.nodes };
  const sizeBefore: GroupSize | undefined = old && { target: old.effectiveTarget, ...old.nodes };
  if (sizeBefore && canonicalJson(size) === canonicalJson(sizeBefore)) return undefined;
  const source = typeof now.targetSource === 'string' ? ` (${now.targetSource})` : '';
  const shown = ({ target }: GroupSize): string => describeTarget(target, now.provider?.name);
  const target =
    sizeBefore && sizeBefore.target !== size.target
      ? `changed its target from ${shown(sizeBefore)} to ${shown(size)}`
      : `has the target ${shown(size)}`;
  const counts = `${size.active} active, ${size.pending} pending, ${size.draining} draining`;
  const message = `Node group ${subject.group} ${target}${source}: ${counts}.`;
  const sizes = { size, ...(sizeBefore && { sizeBefore }) };
  return historyEvent(
    { ...subject, ...poolIn(before), ...poolIn(after), kind: 'group-scaled', level: 'info', message, ...sizes },
    message,
  );
}
