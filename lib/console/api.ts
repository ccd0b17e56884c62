import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Berth, type ConnectOptions, connect } from '../client/index.ts';
import { QUESTIONS, type Question } from './questions.ts';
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
    if (!warnings.includes(message)) warnings.push(message);
  };
  const berth: Berth = connect({ env, clock, onRequest, onWarning, onEveryWarning });
  let hasPulseFailed = false;
  let pools: readonly string[] = [];
  const pulse = async () =>
    pools.length === 0
      ? undefined
      : berth.pulse(pools).catch((error: unknown) => {
          if (!hasPulseFailed) onWarning?.(`pages refresh slowly while the pools cannot be watched: ${explain(error)}`);
          hasPulseFailed = true;
          throw error;
        });
  const answers = new SharedAnswers(pulse, () => performance.now());

  async function outcomeOf(question: Question, query: Record<string, string>): Promise<Outcome> {
    const count = { requests: 0, warnings: [] };
    try {
      const value = await meter.run(count, () => question.read(berth, query, { now: Date.now(), prefix }));
      if (question === QUESTIONS.status) {
        const status = value as Awaited<ReturnType<Berth['status']>>;
        pools = status.pools.slice(0, PULSED_POOLS).map(({ pool }) => pool);
      }
      return { value, ...count };
    } catch (error) {
      return { error: explain(error), ...count };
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
