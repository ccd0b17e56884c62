import { DescribeClusterCommand, type EKSClient } from '@aws-sdk/client-eks';
import { awsError } from '../aws/call-errors.ts';
import { abortable } from '../aws/requests.ts';
import { CallError } from '../errors.ts';
import type { Clock } from '../time.ts';
import { connectToApi, type KubernetesApi } from './api.ts';
import type { Endpoint, RequestLimits } from './exchange.ts';
import { type Credentials, eksToken } from './token.ts';

export interface EksCluster {
  /** Its name in EKS. */
  readonly cluster: string;
  readonly region: string;
  /** Its AWS account, if `eks` may be a client of another one. */
  readonly account?: string | undefined;
  /** A client for the account of the cluster. */
  readonly eks: EKSClient;
  /**
   * Credentials of a role that has an access entry in the cluster. Tokens are cached by the identity of this object.
   */
  readonly credentials: Credentials;
  readonly clock: Clock;
  /** Aborts every request. */
  readonly signal?: AbortSignal | undefined;
  /** Timeouts and the response size limit. The defaults are in the `KUBERNETES` settings. */
  readonly bounds?: Partial<RequestLimits> | undefined;
}

/**
 * A client of an EKS cluster's API server, with the endpoint and the certificates that EKS names. Throws CallError if
 * EKS does not answer or names no endpoint. The cluster itself is not contacted before the first request.
 */
export async function connectToEks(options: EksCluster): Promise<KubernetesApi> {
  const { cluster, region, eks, credentials, clock, signal, bounds } = options;
  const endpoint = await endpointOf(options);
  return connectToApi(endpoint, {
    token: eksToken({ cluster, region, credentials, sha256: eks.config.sha256, clock }),
    signal,
    bounds,
  });
}

async function endpointOf({ cluster: name, account, eks, signal }: EksCluster): Promise<Endpoint> {
  const { cluster } = await eks
    .send(new DescribeClusterCommand({ name }), abortable(signal))
    .catch((error: unknown) => {
      const { kind, code, message } = awsError(error);
      throw new CallError(kind, code, `DescribeCluster of ${name}: ${message}`, { cause: error });
    });
  const actualAccount = cluster?.arn?.split(':')[4];
  if (account !== undefined && actualAccount !== undefined && actualAccount !== account) {
    const message = `cluster ${name} is in account ${account}, but these credentials reach another cluster of that name, in account ${actualAccount}: pass --kubeconfig`;
    throw new CallError('rejected', 'OtherAccount', message);
  }
  const data = cluster?.certificateAuthority?.data;
  if (!cluster?.endpoint || !data) {
    const code = String(cluster?.status);
    throw new CallError('rejected', code, `cluster ${name} has no endpoint, its status is ${code}`);
  }
  return { server: cluster.endpoint, ca: Buffer.from(data, 'base64').toString('utf8') };
}
