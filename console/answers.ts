import { useEffect, useState } from 'preact/hooks';
import type { Answers } from '../lib/console/questions.ts';
import type { Reading } from '../lib/console/shared-answers.ts';
import { type Query, queryText } from './route.ts';

/** Milliseconds between two questions to the console's server. They cost nothing: the server paces its own reads. */
const ASK_MS = 1_000;
const TIMEOUT_MS = 15_000;
/** Milliseconds by which a read may outlast the time between two reads before Berth counts as slow. */
const GRACE_MS = 20_000;

/** An answer as a view has it. */
export interface Answer<T> {
  readonly value?: T | undefined;
  /** When `value` was read, by the browser's clock. */
  readonly readAt?: number | undefined;
  /** Why `value` is missing, or not new. */
  readonly trouble?: string | undefined;
  /** True if that trouble is the whole page's: Berth or the console's server does not answer. */
  readonly isCutOff?: boolean | undefined;
  /** What it is about, such as `node`, if that does not exist. */
  readonly missing?: string | undefined;
  /** What `value` lacks, and why. */
  readonly warnings?: readonly string[] | undefined;
}

const REFRESH = 'berth-refresh';
const CHANGED = 'berth-answers';
const UNREACHABLE =
  'Berth cannot be reached. Check your network, or whether berth up is running. ' +
  'If berth up was started again on other ports, load the new berth.env and restart berth console.';
const SLOW = 'Berth is slow to respond.';

/** The answers that the page shows now, by their users. */
const shown = new Map<symbol, Answer<unknown>>();

/** All answers that the page shows now. */
export function useShownAnswers(): readonly Answer<unknown>[] {
  const [answers, setAnswers] = useState<readonly Answer<unknown>[]>([]);
  useEffect(() => {
    const follow = (): void => setAnswers([...shown.values()]);
    addEventListener(CHANGED, follow);
    follow();
    return () => removeEventListener(CHANGED, follow);
  }, []);
  return answers;
}

/** When the oldest of these answers was read. */
export function oldestRead(answers: readonly Answer<unknown>[]): number | undefined {
  const times = answers.flatMap(({ readAt }) => readAt ?? []);
  return times.length === 0 ? undefined : Math.min(...times);
}

/** Has every answer on the page read again. */
export function refresh(): void {
  dispatchEvent(new Event(REFRESH));
}

/** Keeps an answer current while the tab is visible. `query` is undefined if nothing is to be asked yet. */
export function useAnswer<K extends keyof Answers>(name: K, query: Query | undefined): Answer<Answers[K]> {
  const path = query && `api/${name}${queryText(query)}`;
  const [state, setState] = useState<Answer<Answers[K]> & { readonly path?: string }>({});
  useEffect(() => {
    if (path === undefined) return undefined;
    let last: Answer<Answers[K]> = {};
    const user = Symbol(path);
    let [asking, ended, fresh] = [false, false, false];
    const ask = async (): Promise<void> => {
      if (asking || document.hidden) return;
      asking = true;
      const target = fresh ? `${path}${path.includes('?') ? '&' : '?'}fresh` : path;
      fresh = false;
      const next = await fetched(target, last);
      asking = false;
      if (ended || (['value', 'readAt', 'trouble', 'missing'] as const).every((key) => next[key] === last[key])) return;
      last = next;
      setState({ ...next, path });
      shown.set(user, next);
      dispatchEvent(new Event(CHANGED));
    };
    const poll = (): void => void ask();
    const renew = (): void => {
      fresh = true;
      poll();
    };
    poll();
    const timer = setInterval(poll, ASK_MS);
    addEventListener(REFRESH, renew);
    return () => {
      ended = true;
      clearInterval(timer);
      removeEventListener(REFRESH, renew);
      shown.delete(user);
      dispatchEvent(new Event(CHANGED));
    };
  }, [path]);
  return state.path === path ? state : {};
}

async function fetched<T>(target: string, last: Answer<T>): Promise<Answer<T>> {
  try {
    const response = await fetch(target, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (!response.ok) return { ...last, trouble: await response.text(), isCutOff: true };
    return answerOf((await response.json()) as Reading<T>, last);
  } catch {
    const trouble = 'The console is not responding. Start berth console again, and open its new address.';
    return { ...last, trouble, isCutOff: true };
  }
}

/** The answer that follows `last` when the console's server has sent `reading`. */
export function answerOf<T>(reading: Reading<T>, last: Answer<T>): Answer<T> {
  const next = dataOf(reading, last);
  const { error, everyMs, readingMs = 0, unreachable, refusal } = reading;
  // The age of the data is no sign of trouble: the pace may just have risen, or the tab may have been hidden.
  const isLate = next.readAt !== undefined && everyMs !== undefined && readingMs > everyMs + GRACE_MS;
  const trouble = unreachable ? (refusal ?? UNREACHABLE) : (error ?? (isLate ? SLOW : undefined));
  return { ...next, trouble, isCutOff: unreachable };
}

function dataOf<T>({ value, ageMs, warnings, missing }: Reading<T>, last: Answer<T>): Answer<T> {
  if (missing !== undefined) return { missing };
  if (ageMs === undefined) return last;
  const readAt = Date.now() - ageMs;
  // The same read keeps its object, so that a map of thousands of nodes is not drawn again.
  return Math.abs(readAt - (last.readAt ?? 0)) < ASK_MS ? last : { value, readAt, warnings };
}
