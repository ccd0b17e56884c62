import { SignatureV4 } from '@smithy/signature-v4';
import { awsError } from '../aws/call-errors.ts';
import { CallError } from '../errors.ts';
import { KUBERNETES } from '../settings/settings.ts';
import type { Clock } from '../time.ts';
import type { BearerToken } from './api.ts';

type Signing = ConstructorParameters<typeof SignatureV4>[0];
/** AWS credentials, or the function that provides them. */
export type Credentials = Signing['credentials'];

export interface TokenOptions {
  /** Name of the cluster in EKS. */
  readonly cluster: string;
  readonly region: string;
  readonly credentials: Credentials;
  /** SHA-256 as the SDK implements it. */
  readonly sha256: Signing['sha256'];
  readonly clock: Clock;
}

interface CachedToken {
  readonly token: Promise<string>;
  /** When the token was signed, in epoch milliseconds. */
  readonly at: number;
}

/**
 * Tokens by credentials, region and cluster. They outlive a connection, because EKS asks STS about every token that is
 * new to it, and STS throttles. They are dropped together with the credentials.
 */
const tokenCache = new WeakMap<object, Map<string, CachedToken>>();

/** The token by which EKS identifies the holder of AWS credentials: a request to STS that is signed but not sent. */
export function eksToken(options: TokenOptions): BearerToken {
  const tokens = tokenCache.get(options.credentials) ?? new Map<string, CachedToken>();
  tokenCache.set(options.credentials, tokens);
  const key = `${options.region}/${options.cluster}`;

  async function make(): Promise<string> {
    const next: CachedToken = { token: presignToken(options), at: options.clock() };
    tokens.set(key, next);
    try {
      return await next.token;
    } catch (error) {
      if (tokens.get(key) === next) tokens.delete(key);
      throw signingError(error, options.cluster);
    }
  }

  return {
    async get() {
      const last = tokens.get(key);
      const age = last === undefined ? Number.NaN : options.clock() - last.at;
      // If the clock was set back, the age of the token is unknown.
      return last !== undefined && age >= 0 && age < KUBERNETES.tokenSeconds * 1000 ? last.token : make();
    },
    async renew(token) {
      const last = await tokens.get(key)?.token.catch(() => undefined);
      // If a concurrent request has already replaced the rejected token, use the new one.
      return last !== undefined && last !== token ? last : make();
    },
  };
}

function signingError(error: unknown, cluster: string): CallError {
  const { kind, code, message } = awsError(error);
  return new CallError(kind, code, `no token for cluster ${cluster} could be signed: ${message}`, { cause: error });
}

/**
 * Builds a token as aws-iam-authenticator does (pkg/token/token.go). The cluster name is signed, so other clusters
 * reject it.
 */
async function presignToken({ cluster, region, credentials, sha256, clock }: TokenOptions): Promise<string> {
  const hostname = `sts.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
  const signer = new SignatureV4({ service: 'sts', region, credentials, sha256 });
  const request = {
    method: 'GET',
    protocol: 'https:',
    hostname,
    path: '/',
    query: { Action: 'GetCallerIdentity', Version: '2011-06-15' },
    headers: { host: hostname, 'x-k8s-aws-id': cluster },
  };
  const signed = await signer.presign(request, {
    expiresIn: KUBERNETES.tokenExpires,
    signingDate: new Date(clock()),
  });
  const query = new URLSearchParams(signed.query as Record<string, string>);
  return `k8s-aws-v1.${Buffer.from(`https://${hostname}/?${query}`).toString('base64url')}`;
}
