import type { TestModule, TestSpecification } from 'vitest/node';
import { DefaultReporter } from 'vitest/node';

/** The time between two lines of progress where the output is not a terminal. */
const PROGRESS_MS = 8_000;

/** How many files a run names as its slowest, if it has more. */
const SLOWEST = 10;

/** Prints progress, failures, the slowest files and the summary. Other files and tests that pass get no line. */
export default class ProgressReporter extends DefaultReporter {
  #files = 0;
  #done = 0;
  #timer: NodeJS.Timeout | undefined;
  readonly #seconds = new Map<string, number>();
  readonly #began = performance.now();

  override onTestRunStart(specifications: readonly TestSpecification[]): void {
    this.#files = specifications.length;
    super.onTestRunStart(specifications);
    this.#timer = setInterval(() => this.#printProgress(), PROGRESS_MS).unref();
  }

  override onTestRunEnd(...outcome: Parameters<DefaultReporter['onTestRunEnd']>): void {
    clearInterval(this.#timer);
    this.#printProgress();
    if (this.#seconds.size > SLOWEST) {
      const slowest = [...this.#seconds].sort(([, a], [, b]) => b - a).slice(0, SLOWEST);
      this.log('\nThe slowest files:');
      for (const [file, seconds] of slowest) this.log(`${seconds.toFixed(0).padStart(5)} s  ${file}`);
    }
    super.onTestRunEnd(...outcome);
  }

  protected override printTestModule(module: TestModule): void {
    if (module.state() === 'failed') super.printTestModule(module);
    const { collectDuration, duration } = module.diagnostic();
    this.#seconds.set(module.relativeModuleId, (collectDuration + duration) / 1000);
    this.#done += 1;
  }

  #printProgress(): void {
    // A terminal shows Vitest's own counters, which it redraws.
    if (this.isTTY) return;
    this.log(`${this.#done} of ${this.#files} files, ${Math.round((performance.now() - this.#began) / 1000)} s`);
  }
}
