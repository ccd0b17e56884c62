import { randomUUID } from 'node:crypto';
import type { Connection } from '../../lib/client/connection.ts';
import type { TaskRefInput, TaskReportInput } from '../../lib/client/index.ts';
import { reporterContext } from '../../lib/store/report-store.ts';
import { applyReports } from '../../lib/task-reporter/apply-reports.ts';
import { checkHeartbeats } from '../../lib/task-reporter/check-heartbeats.ts';
import type { ReporterEvent } from '../../lib/task-reporter/events.ts';
import type { ReporterContext, ReportsQueue } from '../../lib/task-reporter/ports.ts';
import type { ReportMessage } from '../../lib/task-reporter/report-message.ts';
import type { EpochMs } from '../../lib/time.ts';

/** A message as the reports queue delivers it. */
export function reportMessage(body: unknown, sentAt: number, sender = 'anybody'): ReportMessage {
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  return { messageId: randomUUID(), sender, sentAt: sentAt as EpochMs, body: text };
}

/** The task reporter without its queue and its function, over the tables of a client. It never pauses. */
export function reporterOver({ dynamo, tables, rejectionsTable, clock, env }: Connection) {
  const run = async <T>(job: (context: ReporterContext) => Promise<T>) => {
    const events: ReporterEvent[] = [];
    const counts = { applied: 0, conflicts: 0 };
    const outcome = await job({
      ...reporterContext(
        { dynamo, tables: { ...tables, rejections: rejectionsTable(), scheduler: env?.BERTH_TABLE_SCHEDULER } },
        clock,
      ),
      sleep: async () => undefined,
      tell: (event) => events.push(event),
      count(what, count) {
        counts[what] += count;
      },
    });
    const rejections = events.flatMap(({ type, detail }) => (type === 'Report Rejected' ? detail.rejections : []));
    return { ...outcome, ...counts, events, codes: rejections.map(({ code }) => code) };
  };
  const deliver = (...messages: ReportMessage[]) => run((context) => applyReports(messages, context));
  return {
    /** Applies one batch. */
    deliver,
    /** Runs one check. Without `queue`, no message waits. */
    checkHeartbeats: async (queue?: ReportsQueue) =>
      (await run((context) => checkHeartbeats({ ...context, queue: queue ?? context.queue }))).events,
    /** Applies one report that is sent now. Answers `applied`, `unchanged`, or the code of its rejection. */
    async reportTask({ pool, nodeId, taskId, serviceId, slot }: TaskRefInput, report: TaskReportInput) {
      const reports = [{ kind: 'task', taskId, serviceId, slot, ...report }];
      const { failed, applied, codes } = await deliver(reportMessage({ pool, nodeId, reports }, clock()));
      for (const error of failed.values()) throw error;
      return codes[0] ?? (applied > 0 ? 'applied' : 'unchanged');
    },
  };
}
