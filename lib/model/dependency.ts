/** What `berth apply` waits for before it changes a service. It is not stored. */
export interface Dependency {
  readonly serviceId: string;
  /** The service that `serviceId` depends on. */
  readonly on: string;
  /** The state of `on` to wait for. `applied` means that its definition is stored, whatever its tasks do. */
  readonly until: 'applied' | 'healthy' | 'complete';
  /** If false, the service is applied even if `on` fails. */
  readonly isRequired: boolean;
  /** If true, the service is restarted once `on` has rolled out new tasks. */
  readonly restarts?: boolean | undefined;
}

/** True if `berth apply` must wait for the dependency's rollout before it continues. */
export function isAwaited({ until, restarts }: Dependency): boolean {
  return until !== 'applied' || !!restarts;
}

/** True if another service waits for this one to complete, as for a migration. */
export function mustComplete(serviceId: string, dependencies: readonly Dependency[]): boolean {
  return dependencies.some(({ on, until }) => on === serviceId && until === 'complete');
}
