import { SCALER } from '../../settings/settings.ts';
import type { Clock, EpochMs } from '../../time.ts';
import { tryCall } from '../context/tick-context.ts';
import type { TickError } from '../state/actions.ts';
import { hasLasted } from '../state/annotations.ts';
import type { Memories, PoolMemory } from '../state/memory.ts';
import type { GameServerNodeObject } from '../state/observation.ts';
import type { ClusterEvent, Objects } from '../state/ports.ts';
import type { ObjectOutcome } from './accept.ts';
import { actionEvents, conditionEvents, targetEvents } from './events.ts';
import { isSameJson, statusJson } from './status-json.ts';

interface PublishPorts {
  readonly to: Objects;
  /** The state that the previous tick stored for each GameServerNode. */
  readonly memories: Memories;
  readonly clock: Clock;
  /** The end of the lease. Nothing is written after it, because another run may have written since. */
  readonly until: EpochMs;
  /** No event is begun after this time, because its request would be cut off. It waits for the next tick. */
  readonly eventsUntil: EpochMs;
}

type UnsentEvent = Omit<ClusterEvent, 'object'>;

/** The progress of writing one GameServerNode's status and Events. */
interface Publication extends PublishPorts {
  readonly object: GameServerNodeObject;
  readonly before: PoolMemory;
  readonly outcome: ObjectOutcome | undefined;
  readonly events: UnsentEvent[];
  readonly sent: Set<UnsentEvent>;
  readonly errors: TickError[];
}

/**
 * Writes each status that has changed, and then the events: the many events of one node group must not take the time
 * for the status of another. The next tick repeats the writes that fail. Returns those failures, and the memories to
 * store.
 */
export async function publish(
  objects: readonly GameServerNodeObject[],
  outcomes: readonly ObjectOutcome[],
  ports: PublishPorts,
): Promise<{ readonly errors: readonly TickError[]; readonly kept: Memories }> {
  const all = objects.map((object): Publication => {
    const before = ports.memories.get(object.uid) ?? {};
    const events = (before.unsent ?? []).filter(({ at }) => !hasLasted(at, SCALER.unsentEventSeconds, ports.clock()));
    return {
      ...ports,
      object,
      before,
      events,
      sent: new Set(),
      errors: [],
      outcome: outcomes.find(({ name }) => name === object.name),
    };
  });
  for (const publication of all) await writeStatus(publication);
  for (const publication of all)
    await sendEvents(
      publication,
      publication.events.filter((event) => !isAboutServer(event)),
      1,
    );
  for (const publication of all)
    await sendEvents(publication, publication.events.filter(isAboutServer), SCALER.eventsAtOnce);
  const kept = new Map(all.map((publication) => [publication.object.uid, memoryAfter(publication)]));
  return { errors: all.flatMap(({ errors }) => errors), kept };
}

/**
 * Writes the status if it has changed, and queues the Events. Those about conditions are queued only if the write
 * succeeds, or the next tick would repeat them.
 */
async function writeStatus(publication: Publication): Promise<void> {
  const { to, object, before, outcome, events } = publication;
  if (outcome === undefined) return;
  const at = publication.clock();
  events.push(...targetEvents(outcome, before, object, at), ...actionEvents(outcome.report, object, at));
  const shown = statusJson(outcome.status, object, at, before.seen?.at);
  if (isSameJson(shown, object.status)) return;
  if (await write(publication, 'status', () => to.writeStatus(object, shown))) {
    events.push(...conditionEvents(outcome.status, object, at));
  }
  const failing = unpublishedOf(publication);
  // Only an Event can show that the status cannot be written, so repeat it before Kubernetes expires it.
  if (failing !== undefined && failing.ticks % REMINDER_TICKS === 2) {
    events.push({ type: 'Warning', reason: 'WritesFailing', message: failing.message, at });
  }
}

const REMINDER_TICKS = 30;

/** True for the Event of a deleted game server. There can be thousands, so they are sent last and dropped first. */
function isAboutServer({ reason }: UnsentEvent): boolean {
  return reason === 'ServerDeleted';
}

async function sendEvents(publication: Publication, events: readonly UnsentEvent[], atOnce: number): Promise<void> {
  const object = { name: publication.object.name, uid: publication.object.uid };
  // A 422 concerns only one Event. After any other failure the remaining ones would fail too.
  const acceptsEvents = () =>
    publication.errors.every(({ operation, code }) => operation !== 'event' || code === '422');
  const waiting = events.values();
  const worker = async () => {
    for (const event of waiting) {
      if (
        acceptsEvents() &&
        (await write(publication, 'event', () => publication.to.createEvent({ ...event, object })))
      )
        publication.sent.add(event);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
}

function memoryAfter(publication: Publication): PoolMemory {
  const unsent = publication.events
    .filter((event) => !publication.sent.has(event))
    .sort((a, b) => Number(isAboutServer(b)) - Number(isAboutServer(a)))
    .slice(-SCALER.unsentEvents)
    .map(({ type, reason, message, at }) => ({ type, reason, message, at }));
  return { ...(publication.outcome?.memory ?? publication.before), unsent, unpublished: unpublishedOf(publication) };
}

function unpublishedOf({ errors: [error], before }: Publication): PoolMemory['unpublished'] {
  if (error === undefined) return undefined;
  const what = error.operation === 'status' ? 'the status' : 'events';
  return { ticks: (before.unpublished?.ticks ?? 0) + 1, message: `${what} could not be written: ${error.message}` };
}

async function write(
  publication: Publication,
  operation: 'status' | 'event',
  call: () => Promise<void>,
): Promise<boolean> {
  if (
    publication.clock() >=
    Math.min(publication.until, operation === 'event' ? publication.eventsUntil : publication.until)
  )
    return false;
  const result = await tryCall(call);
  if (result.ok) return true;
  const { code, message, kind } = result.error;
  publication.errors.push({ operation, subject: publication.object.name, code, message, kind });
  return false;
}
