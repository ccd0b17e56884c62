import type { TestModule, TestSpecification } from 'vitest/node';
import { DefaultReporter } from 'vitest/node';

/** The time between two lines of progress where the output is not a terminal. */
const PROGRESS_MS = 8_000;

/** How many files a run names as its most expensive. */
const MOST_EXPENSIVE = 20;

/** Prints progress, failures, the most expensive files and the summary. Other files and tests that pass get no line. */
export default class ProgressReporter extends DefaultReporter {
  #files = 0;
  #done = 0;
  #timer: NodeJS.Timeout | undefined;
  readonly #began = performance.now();

  override onTestRunStart(specifications: readonly TestSpecification[]): void {
    this.#files = specifications.length;
    super.onTestRunStart(specifications);
    this.#timer = setInterval(() => this.#printProgress(), PROGRESS_MS).unref();
  }

  override onTestRunEnd(...outcome: Parameters<DefaultReporter['onTestRunEnd']>): void {
    clearInterval(this.#timer);
    this.#printProgress();
    this.#printCosts(outcome[0]);
    super.onTestRunEnd(...outcome);
  }

  protected override printTestModule(module: TestModule): void {
    if (module.state() === 'failed') super.printTestModule(module);
    this.#done += 1;
  }

  #printCosts(modules: readonly TestModule[]): void {
    const costs = modules.map((module) => ({ file: module.relativeModuleId, seconds: module.meta().cpuSeconds ?? 0 }));
    const total = costs.reduce((sum, { seconds }) => sum + seconds, 0);
    this.log(`\nThe files used ${total.toFixed(0)} s of CPU time, with their child processes. The most expensive:`);
    for (const { file, seconds } of costs.sort((a, b) => b.seconds - a.seconds).slice(0, MOST_EXPENSIVE)) {
      this.log(`${seconds.toFixed(1).padStart(7)} s  ${file}`);
    }
  }

  #printProgress(): void {
    // A terminal shows Vitest's own counters, which it redraws.
    if (this.isTTY) return;
    this.log(`${this.#done} of ${this.#files} files, ${Math.round((performance.now() - this.#began) / 1000)} s`);
  }
}
