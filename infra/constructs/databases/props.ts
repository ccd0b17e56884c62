import type { Construct, IConstruct } from 'constructs';

/** A `DatabaseInstance` of aws-rds, or a `DatabaseCluster` of aws-rds or aws-docdb. It may be imported. */
export type BerthDatabase = IConstruct &
  ({ readonly instanceIdentifier: string } | { readonly clusterIdentifier: string });

export interface BerthDatabaseProps {
  /**
   * All groups whose pods use the database, in one cluster: what `addNodegroup`, `scheduleNodegroup` or `scheduleNodePool` has
   * returned. If the control plane has only one cluster, you can also give the names that `kubectl get gsn` shows.
   */
  readonly groups: readonly (IConstruct | { readonly schedule: IConstruct } | string)[];
  /**
   * Where the function, its rule and its alarm are created. If the database has a stack of its own, pass that stack, unless the
   * control plane's stack depends on it. Default: the control plane.
   */
  readonly scope?: Construct | undefined;
  /** The alarm fires after the database has not followed its groups for this many minutes, from 5 to 1,440. Default 15. */
  readonly alarmMinutes?: number | undefined;
}
