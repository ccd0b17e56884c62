import type { PoolCheck } from '../../lib/cli/scaler/check.ts';

/** @param json the output of `berth scaler check --json` */
export function kindsOfWarning(json: string): string[] {
  const { clusters } = JSON.parse(json) as { clusters: { pools: Pick<PoolCheck, 'warnings'>[] }[] };
  const warnings = clusters.flatMap(({ pools }) => pools).flatMap((pool) => pool.warnings ?? []);
  return [...new Set(warnings.map(({ kind }) => kind))].sort();
}
