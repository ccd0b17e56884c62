import type { EventPattern } from 'aws-cdk-lib/aws-events';

/** The bus `default` also has the events of other deployments and clusters, whose groups may have the same names. */
export function eventPatternFor(prefix: string, cluster: string): EventPattern {
  return { source: ['berth'], detailType: ['Groups Observed'], detail: { deployment: [prefix], cluster: [cluster] } };
}
