import * as z from 'zod/mini';
import { gzip } from '../gzip.ts';
import { isId } from '../ids.ts';
import { nodesOf, type Plan, plannedPlacementSchema, planSchema, preemptionSchema, stopSchema } from '../model/plan.ts';
import { NO_SERVICE } from '../model/task.ts';
import { withoutOptionalNulls } from '../nulls.ts';
import { boundedProblems, listOf, type Problem, problemsOf } from '../schema.ts';
import { BOUNDS, RESULTS } from '../settings/settings.ts';

const ENTRY_LISTS = ['placements', 'stops', 'preemptions'] as const;
type EntryList = (typeof ENTRY_LISTS)[number];

const anyEntries = z._default(listOf(z.unknown(), BOUNDS.entriesPerList), []);

/** The schema of a plan without its entries, which are checked one by one. */
const envelopeSchema = z.compile(
  z.extend(planSchema, { placements: anyEntries, stops: anyEntries, preemptions: anyEntries }),
);

// A compiled schema validates in a quarter of the time. Invalid input falls back to the original schema, which produces
// the error messages.
const compiledPlacement = z.compile(plannedPlacementSchema);
const compiledStop = z.compile(stopSchema);

/**
 * Checks `input`. Returns the plan with every default filled in, or everything that is wrong with it. `group` is the
 * message group that the plan was sent in, if there is one.
 *
 * Entries are only checked until there are more problems than a result lists: a message of 1 MiB has room for half a
 * million.
 */
export function checkPlan(input: unknown, group?: string): CheckedPlan {
  const asWritten = checkAsWritten(input, group);
  if ('plan' in asWritten) return asWritten;
  // Normalize nulls and the time format only after validation has failed, so that valid plans are parsed once.
  const normalized = withNormalizedTime(withoutOptionalNulls(planSchema, input));
  if (normalized === input) return asWritten;
  const checked = checkAsWritten(normalized, group);
  return 'plan' in checked ? { ...checked, mended: normalized as object } : checked;
}

export type CheckedPlan =
  | {
      readonly plan: Plan;
      /** The normalized input. Set only if nulls were dropped or `notAfter` was rewritten as RFC 3339. */
      readonly mended?: object;
    }
  | { readonly problems: readonly Problem[] };

/** A time as Python's `str`, `strftime('%z')`, PostgreSQL and `date` write it, or with `t` and `z` in lower case. */
const LOOSE_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(:\d\d(?:\.\d+)?)? ?(?:Z|UTC|([+-]\d\d)(?::?(\d\d))?)$/i;

function withNormalizedTime(input: unknown): unknown {
  const written = fieldOf(input, 'notAfter');
  const match = typeof written === 'string' ? LOOSE_TIME.exec(written) : null;
  if (match === null) return input;
  const [, day, time, seconds = ':00', hours, minutes = '00'] = match;
  const notAfter = `${day}T${time}${seconds}${hours === undefined ? 'Z' : `${hours}:${minutes}`}`;
  // If the time is still invalid, keep the original text for the error message.
  return notAfter !== written && planSchema.shape.notAfter.safeParse(notAfter).success
    ? { ...(input as object), notAfter }
    : input;
}

function checkAsWritten(input: unknown, group: string | undefined): CheckedPlan {
  const envelope = envelopeSchema.safeParse(input);
  const problems: Problem[] = envelope.success ? [] : problemsOf(envelope.error, input);
  if (group !== undefined) problems.push(...messageGroupProblems(input, group));
  const placements = checkedEntries(input, 'placements', compiledPlacement, problems);
  const stops = checkedEntries(input, 'stops', compiledStop, problems);
  const preemptions = checkedEntries(input, 'preemptions', preemptionSchema, problems);
  problems.push(...repeatedTasks(input));
  if (envelope.success && problems.length === 0) {
    const plan: Plan = { ...envelope.data, placements, stops, preemptions };
    problems.push(...contradictions(plan), ...resultSizeProblems(plan));
    if (problems.length === 0) return { plan };
  }
  return { problems: boundedProblems(problems) };
}

function checkedEntries<S extends z.ZodMiniType>(
  input: unknown,
  list: EntryList,
  schema: S,
  problems: Problem[],
): z.output<S>[] {
  const checked: z.output<S>[] = [];
  for (const [at, entry] of entriesOf(input, list).entries()) {
    if (problems.length > RESULTS.maxProblems) break;
    const outcome = schema.safeParse(entry);
    if (outcome.success) checked.push(outcome.data);
    else problems.push(...problemsOf(outcome.error, entry, [list, at]));
  }
  return checked;
}

/** The entries of one list of `input`. Empty if it is no list, or has more entries than a plan may have. */
function entriesOf(input: unknown, list: EntryList): readonly unknown[] {
  const entries = fieldOf(input, list);
  return Array.isArray(entries) && entries.length <= BOUNDS.entriesPerList ? entries : [];
}

function fieldOf(input: unknown, name: string): unknown {
  if (typeof input !== 'object' || input === null || !Object.hasOwn(input, name)) return undefined;
  return (input as Readonly<Record<string, unknown>>)[name];
}

function messageGroupProblems(input: unknown, group: string): Problem[] {
  const pool = fieldOf(input, 'pool');
  if (!isId(pool) || pool === group) return [];
  return [{ path: 'pool', message: `the message group must be the plan's pool, ${pool}, but is ${group}` }];
}

/** Reports tasks that a plan lists twice, which would be ambiguous. The same id in two slots is two tasks. */
function repeatedTasks(input: unknown): Problem[] {
  const firstPathByTask = new Map<string, string>();
  const problems: Problem[] = [];
  for (const list of ENTRY_LISTS) {
    for (const [at, entry] of entriesOf(input, list).entries()) {
      const taskId = fieldOf(entry, 'taskId');
      if (!isId(taskId)) continue;
      const path = `${list}[${at}].taskId`;
      const slot = fieldOf(entry, 'slot');
      const idIn = (name: string) => [fieldOf(entry, name)].find(isId);
      const key = `${idIn('serviceId')}${typeof slot === 'number' ? `#${slot}` : `@${idIn('nodeId')}`} ${taskId}`;
      const earlier = firstPathByTask.get(key);
      if (earlier === undefined) firstPathByTask.set(key, path);
      else problems.push({ path, message: `task ${taskId} is already in the plan, at ${earlier}` });
      if (problems.length > RESULTS.maxProblems) return problems;
    }
  }
  return problems;
}

/** Reports fields that are valid alone but contradict each other. */
function contradictions(plan: Plan): Problem[] {
  const problems: Problem[] = [];
  if (plan.fence !== undefined && plan.evalId === undefined) {
    problems.push({ path: 'fence', message: 'a fence belongs to an evaluation: set evalId, or omit the fence' });
  }
  for (const list of ENTRY_LISTS) {
    for (const [at, { serviceId, slot }] of plan[list].entries()) {
      if (serviceId !== NO_SERVICE || slot === undefined) continue;
      problems.push({
        path: `${list}[${at}].serviceId`,
        message: 'a task without a service has no slot: name its service, or omit the slot',
      });
    }
  }
  return [...problems, ...unknownSuccessors(plan)];
}

/** Reports each `replacedBy` or `preemptedBy` that does not match exactly one placement of the plan. */
function unknownSuccessors({ placements, stops, preemptions }: Plan): Problem[] {
  if (stops.length + preemptions.length === 0) return [];
  const placed = new Map<string, number>();
  for (const { taskId } of placements) placed.set(taskId, (placed.get(taskId) ?? 0) + 1);
  const problemOf = (entry: string, field: string, taskId: string | undefined): Problem[] => {
    if (taskId === undefined || placed.get(taskId) === 1) return [];
    const message = `the plan has ${placed.get(taskId) ?? 'no'} placements of task ${taskId}: name exactly one, or omit ${field}`;
    return [{ path: `${entry}.${field}`, message }];
  };
  return [
    ...stops.flatMap(({ replacedBy }, at) => problemOf(`stops[${at}]`, 'replacedBy', replacedBy)),
    ...preemptions.flatMap(({ preemptedBy }, at) => problemOf(`preemptions[${at}]`, 'preemptedBy', preemptedBy)),
  ];
}

/** The maximum compressed size of the node and task ids in a result, whose DynamoDB item is limited to 400 KB. */
const MAX_RESULT_ID_BYTES = 256 * 1024;

/**
 * Reports a plan whose result might not fit a DynamoDB item. A result lists every rejecting node and every missing
 * task, and 5,000 random ids of 128 characters would be too many.
 */
function resultSizeProblems(plan: Plan): Problem[] {
  const names = [...nodesOf(plan), ...[...plan.stops, ...plan.preemptions].map(({ taskId }) => taskId)].join();
  if (names.length <= MAX_RESULT_ID_BYTES) return [];
  const bytes = gzip(names).length;
  if (bytes <= MAX_RESULT_ID_BYTES) return [];
  const message = `the ids of its nodes and of the tasks that it ends take ${bytes} bytes, but a result has room for ${MAX_RESULT_ID_BYTES}: split the plan by node`;
  return [{ path: '', message }];
}
