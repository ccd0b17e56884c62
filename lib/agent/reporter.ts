import type { ReportInput } from '../client/index.ts';
import { REPORTER } from '../settings/reporter.ts';
import { owedReport, owedStart } from './decide.ts';
import { AGENT, type AgentOptions } from './options.ts';
import type { TaskRecord } from './record.ts';

interface Sent {
  readonly state: string;
  /** When it is sent again, if a read after that time does not show it. */
  readonly againAt: number;
  readonly repeats: number;
}

/** Removes as many groups of reports as fit into one message. No group is split, because messages can overtake each other. */
function takeMessage(groups: ReportInput[][]): ReportInput[] {
  const message: ReportInput[] = [];
  while (groups[0] && message.length + groups[0].length <= REPORTER.reportsPerMessage) {
    message.push(...(groups.shift() ?? []));
  }
  return message;
}

/** Sends what Berth does not show yet, and heartbeats. Times are those of `performance.now`. */
export class Reporter {
  readonly #options: AgentOptions;
  #sent = new Map<string, Sent>();
  #ofNode: ReportInput | undefined;
  #sentAt = Number.NEGATIVE_INFINITY;
  /** When the last read of all tasks began. */
  readAt = 0;
  heartbeatMs: number = AGENT.heartbeatMs;

  constructor(options: AgentOptions) {
    this.#options = options;
  }

  /** Puts a report about the node before the next ones, in place of one that still waits. */
  tell(report: ReportInput): void {
    this.#ofNode = report;
  }

  /** True if the tasks should be read, to learn whether a report was lost. Most reports do not move the node's version. */
  get isInDoubt(): boolean {
    return [...this.#sent.values()].some(({ againAt }) => this.readAt < againAt && againAt <= performance.now());
  }

  get msToHeartbeat(): number {
    return this.#sentAt + this.heartbeatMs - performance.now();
  }

  /** Sends all that is due. True if a report was sent for the first time. */
  async send(records: readonly TaskRecord[], signal: AbortSignal): Promise<boolean> {
    const { berth, pool, node } = this.#options;
    const sent = new Map<string, Sent>();
    const ofNode = this.#ofNode;
    const due: ReportInput[][] = ofNode ? [[ofNode]] : [];
    let isNew = ofNode !== undefined;
    for (const record of records) {
      const report = owedReport(record);
      if (!report) continue;
      const last = this.#sent.get(record.name);
      const same = last?.state === report.state ? last : undefined;
      if (same && this.readAt < same.againAt) {
        sent.set(record.name, same);
        continue;
      }
      const repeats = same ? same.repeats + 1 : 0;
      const againAt = performance.now() + Math.min(AGENT.repeatMs * 2 ** repeats, AGENT.longestRepeatMs);
      sent.set(record.name, { state: report.state, againAt, repeats });
      const start = owedStart(record);
      due.push(start ? [start, report] : [report]);
      isNew ||= !same;
    }
    while (due.length > 0 || this.msToHeartbeat <= 0) {
      await berth.report(pool, node, takeMessage(due), { signal });
      this.#sentAt = performance.now();
    }
    if (this.#ofNode === ofNode) this.#ofNode = undefined;
    this.#sent = sent;
    return isNew;
  }
}
