import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { noDeploymentError } from '../../client/answers/deployment.ts';
import type { Connection } from '../../client/connection.ts';
import { exercise, type StepResult } from '../../client/doctor/exercise.ts';
import { type Patience, StepError, waitFor } from '../../client/doctor/exercise-run.ts';
import { expectedMappings, isDeployed } from '../../client/doctor/jobs.ts';
import { LEASE_MS } from '../../client/doctor/lease.ts';
import { isEnabled, isStarting, type Mapping, readMappings } from '../../client/doctor/mappings.ts';
import { passOver } from '../../client/passed-over.ts';
import { EXERCISE_POOL } from '../../model/exercise-pool.ts';
import { QUEUE_ENV } from '../../store/tables.ts';
import type { CommandRun } from '../frame/context.ts';
import { withEndingSignal } from '../frame/ending-signals.ts';
import { BadInputError, type Io } from '../frame/io.ts';
import { type Finding, reading, skipped } from './finding.ts';
import { logAdvice } from './log-groups.ts';
import { canListMappings, mappingVerdicts } from './mappings.ts';
import { errorVerdict, stepVerdict } from './step-verdicts.ts';

type Add = (findings: readonly Finding[]) => void;

const SUBJECT = `exercise in pool ${EXERCISE_POOL}`;

/** Checks the mappings, runs the exercise, and passes each finding to `add`. False if there is nothing to exercise. */
export async function exerciseDeployment(
  run: CommandRun,
  prefix: string,
  timeoutSeconds: number,
  add: Add,
): Promise<boolean> {
  const { env, io, connection } = run;
  if (!canListMappings(env)) {
    throw new BadInputError('AWS_ENDPOINT_URL_LAMBDA is not set: use all variables that berth up prints');
  }
  const deployed = await reading(() => isDeployed(connection));
  if ('value' in deployed && !deployed.value) throw noDeploymentError(connection);
  if (!env[QUEUE_ENV.plans]) {
    const finding = await withoutPlanQueue(run, prefix);
    if ('value' in deployed || finding.outcome !== 'skipped') {
      add([finding]);
      return false;
    }
    // A policy that names one deployment denies the tables of a mistyped prefix.
    const message = `no deployment ${prefix} was found: ${deployed.unread}`;
    add([{ ...finding, outcome: 'unread', message, mend: 'check --prefix, AWS_REGION and the credentials' }]);
    return true;
  }
  const line = waitLine(run);
  const print: Add = (findings) => {
    line.clear();
    add(findings);
  };
  const onBusy = (): void =>
    io.err(
      `berth: waiting for another exercise to finish. If it was killed, this takes up to ${LEASE_MS / 1000} seconds.\n`,
    );
  const patience: Patience = { timeoutMs: timeoutSeconds * 1000, onWait: line.show, onBusy };
  const about = { check: 'mappings', subject: prefix };
  const mappings = await startedMappings(connection, prefix, patience).catch((error: unknown) =>
    print([{ ...about, ...errorVerdict(error) }]),
  );
  if (!mappings) return true;
  print(mappingVerdicts(mappings).map((verdict) => ({ ...about, ...verdict })));
  await interruptible(io, async (signal) => {
    for await (const result of exercise(connection, mappings, { ...patience, signal }, () =>
      readMappings(env, prefix),
    )) {
      print([await findingOf(run, result)]);
    }
  });
  return true;
}

/** With --prefix, a plan queue that the caller may not look up looks like none. Its mapping tells the difference. */
async function withoutPlanQueue({ env, connection }: CommandRun, prefix: string): Promise<Finding> {
  const about = { check: 'exercise', subject: prefix };
  const mappings = await readMappings(env, prefix).catch(passOver(connection, 'the mappings could not be listed'));
  if (!mappings?.some(({ found }) => found)) {
    return {
      ...about,
      ...skipped(
        'no plan queue was found. A deployment with only the node scaler has nothing to exercise: its ticks show that it works',
      ),
    };
  }
  const mend = `allow sqs:GetQueueUrl, as docs/policies/operator.json does, or set ${QUEUE_ENV.plans}`;
  return { ...about, outcome: 'unread', message: 'the deployment has a plan queue, but its URL is not known', mend };
}

/** The mappings of the deployment, once none is on its way to `Enabled` any more or the time is over. */
async function startedMappings(connection: Connection, prefix: string, patience: Patience): Promise<Mapping[]> {
  let mappings: Mapping[] = [];
  await waitFor(connection, patience, 'Lambda to enable the mappings', async () => {
    mappings = await expectedMappings(connection, await readMappings(connection.env ?? {}, prefix));
    return mappings.every(isEnabled) || !mappings.filter((one) => !isEnabled(one)).every(isStarting);
  }).catch((error: unknown) => {
    if (!(error instanceof StepError)) throw error;
  });
  return mappings;
}

async function findingOf({ env, connection }: CommandRun, result: StepResult): Promise<Finding> {
  const logs = new Map<string, string>();
  for (const { found } of result.outcome === 'failed' ? result.mappings : []) {
    if (found) logs.set(found.functionName, await logAdvice(env, found.functionName, connection));
  }
  const time = 'ms' in result ? { durationMs: result.ms } : {};
  return { check: result.step, subject: SUBJECT, ...stepVerdict(result, logs), ...time };
}

/** Under npm, one Ctrl-C causes two signals within this many milliseconds. */
const SAME_SIGNAL_MS = 1_000;

/** The first Ctrl-C aborts the signal, so that `work` can clean up. The second ends the process. */
async function interruptible(io: Io, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
  const { running } = await withEndingSignal(async (signal) => {
    const running = work(io.signal ? AbortSignal.any([signal, io.signal]) : signal);
    const interrupted = once(signal, 'abort').then(() => {
      io.err(
        '\nberth: removing the pool of the exercise. To quit immediately, press Ctrl-C again; the next exercise will then remove the pool.\n',
      );
      return sleep(SAME_SIGNAL_MS);
    });
    await Promise.race([running, interrupted]);
    return { running };
  });
  await running;
}

/** Milliseconds between two lines about a wait, if there is no terminal. */
const NOTE_MS = 30_000;

/** Shows what is awaited: on one line of the terminal, or else now and then on standard error. */
function waitLine({ io, connection }: CommandRun): {
  show: (awaited: string, waitedMs: number) => void;
  clear: () => void;
} {
  const { terminal, err } = io;
  const clear = (): void => void terminal?.write('\r\u001b[K');
  let notedAt = connection.elapsed();
  return {
    clear,
    show(awaited, waitedMs) {
      const text = `waiting for ${awaited}: ${Math.floor(waitedMs / 1000)} s`;
      clear();
      terminal?.write(`  ${text}`);
      if (terminal || Math.min(waitedMs, connection.elapsed() - notedAt) < NOTE_MS) return;
      notedAt = connection.elapsed();
      err(`berth: ${text}\n`);
    },
  };
}
