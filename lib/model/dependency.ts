/** What `berth apply` waits for before it changes a service. It is not stored. */
export interface Dependency {
  readonly serviceId: string;
  /** The service that comes first. */
  readonly on: string;
  /** `applied`: it has been written, whatever its tasks do. */
  readonly until: 'applied' | 'healthy' | 'complete';
  /** If false, the service is applied even if `on` fails. */
  readonly isRequired: boolean;
}
