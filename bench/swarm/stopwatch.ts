import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { docker } from '../dockerd.ts';
import { LABEL } from './sides.ts';

const STEP_MS = 180_000;
/** Lets one step's last reports and evaluations pass before the next is timed. */
const PAUSE_MS = 600;

/** Times steps by the daemon's own events, so that neither side's status counts. */
export class Stopwatch {
  readonly #runtime: string;
  readonly #events;
  readonly #started: { readonly mark: string; readonly id: string; readonly at: number }[] = [];

  constructor(runtime: string) {
    const format = `--format={{index .Actor.Attributes "${LABEL}"}} {{.Actor.ID}}`;
    this.#runtime = runtime;
    this.#events = spawn(runtime, ['events', '--filter=event=start', format], { stdio: ['ignore', 'pipe', 'inherit'] });
    createInterface(this.#events.stdout).on('line', (line) => {
      const [mark = '', id = ''] = line.split(' ');
      this.#started.push({ mark, id, at: performance.now() });
    });
  }

  /** The containers with this mark, in the order of their starts. */
  startsOf(mark: string): { readonly id: string; readonly at: number }[] {
    return this.#started.filter((one) => one.mark === mark);
  }

  /** The seconds from the call of `act` until `count` more containers with this mark have started. */
  async time(mark: string, count: number, act: () => Promise<unknown>): Promise<number> {
    await sleep(PAUSE_MS);
    const [last, began] = [this.startsOf(mark).length + count - 1, performance.now()];
    await act();
    await until(`${count} containers have not started`, 20, () => this.startsOf(mark).length > last);
    return ((this.startsOf(mark)[last]?.at ?? Number.NaN) - began) / 1000;
  }

  /** Waits until the daemon has no container, so that one side does not pay for the cleanup of the other. */
  untilEmpty(): Promise<void> {
    const isEmpty = async (): Promise<boolean> => (await docker(this.#runtime, 'ps', '--all', '--quiet')) === '';
    return until('the containers were not removed', 300, isEmpty);
  }

  close(): void {
    this.#events.kill();
  }
}

async function until(failure: string, pauseMs: number, isDone: () => boolean | Promise<boolean>): Promise<void> {
  for (const deadline = performance.now() + STEP_MS; !(await isDone()); await sleep(pauseMs)) {
    if (performance.now() > deadline) throw new Error(`${failure} within ${STEP_MS / 1000} s`);
  }
}
