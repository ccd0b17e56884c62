/** A request to AWS. */
export interface ServiceRequest {
  readonly service: ServiceName;
  /** `PutItem` */
  readonly operation: string;
  /** The body of the request, or the input of the SDK's command. */
  readonly input: Readonly<Record<string, unknown>>;
}

export type ServiceName =
  | 'autoscaling'
  | 'dynamodb'
  | 'ec2'
  | 'eks'
  | 'elasticloadbalancing'
  | 'events'
  | 'lambda'
  | 'sqs'
  | 'sts';

/** What AWS knows about the account that a request is sent to. */
export interface Account {
  readonly region: string;
  readonly account: string;
  /** Name of the partition key of a table or an index. Without it requests have no `dynamodb:LeadingKeys`. */
  readonly partitionKeyOf?: ((table: string, index: string | undefined) => string | undefined) | undefined;
  /** The Auto Scaling group of that name, or with that instance. */
  readonly groupOf?: ((group: GroupQuery) => TaggedGroup | undefined) | undefined;
}

export interface GroupQuery {
  readonly name?: string;
  readonly instanceId?: string;
}

export interface TaggedGroup {
  readonly name: string;
  readonly tags: ReadonlyMap<string, string>;
}
