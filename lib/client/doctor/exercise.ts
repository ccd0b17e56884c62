import type { Connection } from '../connection.ts';
import { passOver } from '../passed-over.ts';
import { ExerciseRun, type FailureKind, type Patience, StepError, waitFor } from './exercise-run.ts';
import { isEnabled, isOff, type MappedJob, type Mapping } from './mappings.ts';
import { makePool, removePool } from './reserved-pool.ts';
import { STEPS, type Step } from './steps.ts';

/** What became of a step. `mappings` are those to look at. */
export type StepResult = { readonly step: string; readonly mappings: readonly Mapping[] } & (
  | { readonly outcome: 'passed'; readonly ms: number; readonly shown: string }
  | { readonly outcome: 'failed'; readonly ms: number; readonly kind: FailureKind; readonly message: string }
  /** A request of the exercise itself has failed. */
  | { readonly outcome: 'error'; readonly ms: number; readonly error: unknown }
  | { readonly outcome: 'interrupted'; readonly ms: number }
  /** One of its mappings is not enabled. */
  | { readonly outcome: 'disabled' }
  /** The clean-up was not tried, because its mapping was disabled during the run. */
  | { readonly outcome: 'left' }
  | { readonly outcome: 'not-deployed'; readonly job: MappedJob }
  | { readonly outcome: 'not-run' }
);

const PREPARE: Step = {
  name: 'prepare',
  needs: [],
  mappings: ['sweeps'],
  async run(run) {
    if (await run.lease.take()) return makePool(run);
    run.patience.onBusy?.();
    const taken = (): Promise<boolean> => run.lease.take();
    await waitFor(run.connection, run.patience, 'the end of another exercise', taken).catch((error: unknown) => {
      throw error instanceof StepError ? new StepError('busy', error.message) : error;
    });
    return makePool(run);
  },
};

const CLEAN_UP: Step = {
  name: 'clean up',
  needs: [],
  mappings: ['sweeps'],
  async run(run) {
    await removePool(run);
    return 'removed the pool with its node, services and tasks';
  },
};

/**
 * Runs the steps in the reserved pool, and yields the result of each. `mappings` are all that the deployment should have.
 * Unless every one is enabled, nothing is written: each write of a task or a node goes into a stream.
 * `readAgain` lists the mappings as they are now, to find one that was disabled during the run.
 */
export async function* exercise(
  connection: Connection,
  mappings: readonly Mapping[],
  patience: Patience,
  readAgain: () => Promise<readonly Mapping[]> = async () => mappings,
): AsyncGenerator<StepResult> {
  const run = new ExerciseRun(connection, new Set(mappings.map(({ job }) => job)), patience);
  const about = ({ name, mappings: own }: Step) => ({
    step: name,
    mappings: mappings.filter((one) => own.includes(one.name)),
  });
  const unrun = (step: Step): StepResult | undefined => {
    const job = step.needs.find((one) => !run.jobs.has(one));
    return job && { ...about(step), outcome: 'not-deployed', job };
  };
  // A failed read must not hide the result of a step, or prevent the clean-up.
  const offNow = async (): Promise<Mapping[]> =>
    ((await readAgain().catch(passOver(connection, 'the mappings could not be checked again'))) ?? []).filter(
      (one) => run.jobs.has(one.job) && isOff(one),
    );
  const perform = async (step: Step): Promise<StepResult> => {
    const result = await attempt(run, step, about(step));
    // A step also relies on the mappings of earlier steps.
    const off = result.outcome === 'failed' && result.kind === 'late' ? await offNow() : [];
    return off.length === 0 ? result : { ...result, mappings: [...off, ...withoutThose(result.mappings, off)] };
  };
  if (!mappings.every(isEnabled)) {
    for (const step of STEPS) {
      const own = about(step);
      yield unrun(step) ?? { ...own, outcome: own.mappings.every(isEnabled) ? 'not-run' : 'disabled' };
    }
    return;
  }
  try {
    const prepared = await perform(PREPARE);
    yield prepared;
    let goesOn = prepared.outcome === 'passed';
    for (const step of STEPS) {
      const result: StepResult = unrun(step) ?? (goesOn ? await perform(step) : { ...about(step), outcome: 'not-run' });
      goesOn &&= result.outcome === 'passed' || result.outcome === 'not-deployed';
      yield result;
    }
    // A preparation that has failed has made nothing, unless one of its requests failed.
    if (!run.lease.wasTaken || prepared.outcome === 'failed') return;
    run.patience = { ...patience, signal: undefined };
    const off = (await offNow()).filter(({ name }) => CLEAN_UP.mappings.includes(name));
    yield off.length > 0 ? { step: CLEAN_UP.name, mappings: off, outcome: 'left' } : await perform(CLEAN_UP);
  } finally {
    // A lease that is not released ends within seconds.
    if (run.lease.wasTaken)
      await run.lease.release().catch(passOver(connection, 'the next exercise must wait for the lease of this one'));
  }
}

function withoutThose(mappings: readonly Mapping[], those: readonly Mapping[]): Mapping[] {
  return mappings.filter(({ name }) => !those.some((one) => one.name === name));
}

async function attempt(
  run: ExerciseRun,
  step: Step,
  about: Pick<StepResult, 'step' | 'mappings'>,
): Promise<StepResult> {
  const start = run.connection.elapsed();
  const timed = () => ({ ...about, ms: Math.round(run.connection.elapsed() - start) });
  const { signal } = run.patience;
  try {
    signal?.throwIfAborted();
    if (run.lease.wasTaken) await run.keepLease();
    const shown = await step.run(run);
    return { ...timed(), outcome: 'passed', shown };
  } catch (error) {
    if (signal?.aborted && error === signal.reason) return { ...timed(), outcome: 'interrupted' };
    if (error instanceof StepError) return { ...timed(), outcome: 'failed', kind: error.kind, message: error.message };
    return { ...timed(), outcome: 'error', error };
  }
}
