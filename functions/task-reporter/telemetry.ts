import type { Logger } from '@aws-lambda-powertools/logger';
import { Metrics, MetricUnit } from '@aws-lambda-powertools/metrics';
import type { ReporterEvent } from '../../lib/task-reporter/events.ts';
import { isoTime, systemClock } from '../../lib/time.ts';
import { causeInThisFunction, publishAlarmMetric } from '../alarm.ts';
import { type BusEvent, EventsError } from '../event-bus.ts';

/** The metric of each event. None has the pool as a dimension, because an agent can name any pool it likes. */
const METRICS: Readonly<Record<ReporterEvent['type'], string>> = {
  'Report Rejected': 'rejected',
  'Node Cloned': 'node_cloned',
  'Node Disconnected': 'node_disconnected',
  'Node Made Ineligible': 'node_marked_ineligible',
  'Node Mark Withheld': 'node_mark_withheld',
  'Node Down': 'node_down',
  'Node Reconnected': 'node_reconnected',
  'Tasks Orphaned': 'tasks_orphaned',
  'Pool Silent': 'pool_silent',
};

/** The log lines, metrics and events of one invocation. */
export class Telemetry {
  readonly #logger: Logger;
  readonly events: BusEvent[] = [];
  readonly #counts = new Map<string, number>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  recordEvent(event: ReporterEvent): void {
    const { type, detail } = event;
    this.#logger[type === 'Node Reconnected' ? 'info' : 'warn'](type.toLowerCase(), { ...detail });
    this.count(METRICS[type], amountOf(event));
    this.events.push({ type, detail: { ...detail, appliedAt: isoTime(systemClock()) } });
  }

  count(metric: string, count: number): void {
    this.#counts.set(metric, (this.#counts.get(metric) ?? 0) + count);
  }

  /** Logs and counts events that EventBridge did not accept. They are not retried, as the log has every event. */
  unsent(error: unknown): void {
    this.#logger.error('events were not sent', { error });
    this.count('events_unsent', error instanceof EventsError ? error.unsent : this.events.length);
  }

  /** Writes the metrics. Their names begin with `report.`. */
  publish(): void {
    if (this.#counts.size === 0) return;
    const metrics = new Metrics({ serviceName: 'task-reporter' });
    for (const [name, count] of this.#counts) metrics.addMetric(`report.${name}`, MetricUnit.Count, count);
    metrics.publishStoredMetrics();
    if (this.#counts.has('pool_silent')) publishAlarmMetric('Failing', 1);
    if (this.#counts.get('events_unsent'))
      publishAlarmMetric('Failing', 1, [causeInThisFunction('function-failing', 'task reporter')]);
  }
}

function amountOf({ type, detail }: ReporterEvent): number {
  if (type === 'Report Rejected') return detail.rejectedCount;
  return type === 'Tasks Orphaned' ? detail.tasks : 1;
}
