import { vi } from 'vitest';
import { publishScalerMetrics } from '../../functions/node-scaler/metrics.ts';
import type { ClusterReport } from '../../functions/node-scaler/telemetry.ts';
import { byType, type TemplateJson } from '../beds/synthesized.ts';
import { keepOutput } from '../support/output.ts';

/** The lines of metrics that the node scaler of `template` writes for a cluster. Each of `pools` changes a sound status. */
export function tickOf(template: TemplateJson, pools: readonly object[] = [{}]): Record<string, unknown>[] {
  const [, fn] = byType(template, 'AWS::Lambda::Function').find(([id]) => id.includes('Scaler')) ?? [];
  const { Variables } = (fn?.Properties.Environment ?? {}) as { Variables: Record<string, string> };
  vi.stubEnv('POWERTOOLS_METRICS_NAMESPACE', 'Berth');
  vi.stubEnv('BERTH_MONITORING', Variables.BERTH_MONITORING);
  const nodes = { active: 1, pending: 0, draining: 0, held: 0, notReady: 0 };
  const objects = pools.map((changes, at) => ({
    name: `pool${at}`,
    status: { effectiveTarget: 1, protectedServers: 0, drains: [], nodes, conditions: [], degraded: [], ...changes },
    problems: [],
    report: { actions: [], errors: [], findings: [] },
  }));
  const outcome = { kind: 'done', objects, errors: [], abandoned: [], leaving: [] };
  const output = keepOutput();
  publishScalerMetrics({ cluster: 'eu-central-1/game', seconds: 1, outcome } as unknown as ClusterReport);
  return output.objects();
}

/** The names of Berth's metrics in lines of the embedded metric format, once for each line that has them. */
export const namesIn = (lines: readonly object[]): string[] =>
  lines.flatMap(Object.keys).filter((key) => /^(alarm|plan|reaper|report|scaler)\./.test(key));
