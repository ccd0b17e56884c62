import type { PoolStatus } from '../../lib/node-scaler/report/status.ts';

const KINDS: Readonly<Record<string, RegExp>> = {
  'lost-data': /is deleted (when|with) this group/,
  'stranded-pods': /will be evicted and find no node/,
  'no-wake': /keep the cluster from waking/,
  'sleeping-webhook': /To avoid that, run it on a group/,
  'marked-pods': /are marked against eviction/,
  'ownerless-pods': /pods without an owner/,
  'taken-pods': /at night for/,
  limits: /minimum|maximum/,
};

/** @param json the output of `berth scaler check --json` */
export function kindsOfWarning(json: string): string[] {
  const { clusters } = JSON.parse(json) as { clusters: { pools: { status: PoolStatus }[] }[] };
  const conditions = clusters.flatMap(({ pools }) => pools).flatMap(({ status }) => status.conditions);
  const warnings = conditions.flatMap(({ type, message }) => (type === 'Valid' && message ? message.split('; ') : []));
  return [
    ...new Set(warnings.map((text) => Object.keys(KINDS).find((kind) => KINDS[kind]?.test(text)) ?? text)),
  ].sort();
}
