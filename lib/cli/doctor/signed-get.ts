import { SignatureV4 } from '@smithy/signature-v4';
import { providerRequestHandler } from '../../aws/requests.ts';
import { Sha256 } from '../../aws/sha256.ts';
import type { Connection } from '../../client/connection.ts';

/** Sends a signed GET to a service in the deployment's region. One request does not justify the SDK's client for it. */
export async function signedGet(
  { env = {}, sqs }: Connection,
  service: 's3' | 'sns',
  path: string,
  query: Record<string, string>,
): Promise<Response> {
  const region = await sqs.config.region();
  const ofAws = `https://${service}.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
  const url = new URL(
    `${path}?${new URLSearchParams(query)}`,
    (service === 's3' ? env.AWS_ENDPOINT_URL_S3 : env.AWS_ENDPOINT_URL_SNS) || env.AWS_ENDPOINT_URL || ofAws,
  );
  const { protocol, hostname, host, pathname } = url;
  const signer = new SignatureV4({ service, region, credentials: sqs.config.credentials, sha256: Sha256 });
  const { headers } = await signer.sign({
    method: 'GET',
    protocol,
    hostname,
    path: pathname,
    query,
    headers: { host },
  });
  return fetch(url, { headers, signal: AbortSignal.timeout(providerRequestHandler.requestTimeout) });
}
