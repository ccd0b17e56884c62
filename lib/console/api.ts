import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type Berth,
  type BerthStatus,
  type ConnectOptions,
  connect,
  NodeNotFoundError,
  PoolNotFoundError,
  RetryError,
  ServiceNotFoundError,
  TaskNotFoundError,
} from '../client/index.ts';
import { plainWordsOf, refusalOf } from './plain-errors.ts';
import { failedParts, QUESTIONS, type Question } from './questions.ts';
import { CONSOLE } from './settings.ts';
import { type Outcome, type Reading, SharedAnswers } from './shared-answers.ts';

export interface ApiOptions extends Pick<ConnectOptions, 'env' | 'clock' | 'onRequest' | 'onWarning'> {
  /** The text that a page shows for an error. */
  readonly explain: (error: unknown) => string;
  /** The `--prefix` of the commands that a page offers. */
  readonly prefix?: string | undefined;
}

/** The questions of pages, answered by one client. */
export interface ConsoleApi {
  /** Undefined if there is no such question. */
  answer(name: string, query: URLSearchParams): Promise<Reading | undefined>;
  close(): void;
}

/** Pools that one request of the pulse reads. A change of a further one shows at the quiet pace. */
const PULSED_POOLS = 50;

/** The errors that say that the subject of a question does not exist. */
const NOT_FOUND = Object.entries({
  pool: PoolNotFoundError,
  node: NodeNotFoundError,
  service: ServiceNotFoundError,
  task: TaskNotFoundError,
});

/** True if the status costs so little that it can be read often. Slots count too, since their ended tasks are read. */
function isSmall({ pools, services, groups }: BerthStatus): boolean {
  const sum = (counts: readonly number[]): number => counts.reduce((a, b) => a + b, 0);
  const nodes = sum([...pools.map((pool) => pool.nodes.all), ...groups.map(({ size }) => size?.active ?? 0)]);
  const slots = sum(services.flatMap(({ states }) => Object.values(states)));
  const tasks = Math.max(slots, sum(pools.map((pool) => pool.tasks)));
  const { small } = CONSOLE;
  return (
    pools.length <= small.pools && services.length <= small.services && nodes + groups.length + tasks <= small.things
  );
}

export function openApi({
  env = process.env,
  explain,
  prefix,
  clock,
  onRequest: told,
  onWarning,
}: ApiOptions): ConsoleApi {
  const meter = new AsyncLocalStorage<{ requests: number; warnings: string[] }>();
  const onRequest = (): void => {
    const count = meter.getStore();
    if (count) count.requests += 1;
    told?.();
  };
  // The terminal gets a warning once, and a page for as long as it applies.
  const onEveryWarning = (message: string): void => {
    const { warnings = [] } = meter.getStore() ?? {};
    const words = plainWordsOf(message);
    const warning = words === undefined ? message : `Some data was not read. ${words}`;
    if (!warnings.includes(warning)) warnings.push(warning);
  };
  const berth: Berth = connect({ env, clock, onRequest, onWarning, onEveryWarning });
  let hasWarned = false;
  let pools: readonly string[] = [];
  async function pulse(): Promise<string | undefined> {
    try {
      if (pools.length > 0) return await berth.pulse(pools);
      // Without a pool, this is the cheapest request that shows whether Berth answers.
      await berth.events({ since: Date.now(), limit: 1 });
    } catch (error) {
      if (error instanceof RetryError || refusalOf(error) !== undefined) throw error;
      if (pools.length === 0 || hasWarned) return undefined;
      onWarning?.(`pages refresh slowly while the pools cannot be watched: ${explain(error)}`);
      hasWarned = true;
    }
    return undefined;
  }
  const answers = new SharedAnswers(pulse, () => performance.now());

  async function outcomeOf(question: Question, query: Record<string, string>): Promise<Outcome> {
    const count = { requests: 0, warnings: [] };
    try {
      const value = await meter.run(count, () => question.read(berth, query, { now: Date.now(), prefix }));
      const failures = failedParts(value as Pick<Partial<BerthStatus>, 'unread'>).map(({ reason }) => reason);
      if (question !== QUESTIONS.status) return { value, failures, ...count };
      const status = value as BerthStatus;
      pools = status.pools.slice(0, PULSED_POOLS).map(({ pool }) => pool);
      return { value, failures, mostMs: isSmall(status) ? CONSOLE.smallMs : undefined, ...count };
    } catch (error) {
      const [missing] = NOT_FOUND.find(([, type]) => error instanceof type) ?? [];
      return { ...(missing === undefined ? { error: plainWordsOf(error) ?? explain(error) } : { missing }), ...count };
    }
  }

  return {
    async answer(name, parameters) {
      if (!Object.hasOwn(QUESTIONS, name)) return undefined;
      const question: Question = QUESTIONS[name as keyof typeof QUESTIONS];
      const query = Object.fromEntries(
        question.takes.flatMap((key) =>
          parameters
            .getAll(key)
            .filter(Boolean)
            .slice(0, 1)
            .map((value) => [key, value]),
        ),
      );
      const { settled, reading } = answers.ask({
        key: JSON.stringify([name, query]),
        read: () => outcomeOf(question, query),
        fresh: parameters.has('fresh'),
        once: question.once === true,
      });
      await Promise.race([settled, sleep(CONSOLE.waitMs, undefined, { ref: false })]);
      return reading();
    },
    close: () => berth.close(),
  };
}
