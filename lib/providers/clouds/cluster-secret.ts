import { X509Certificate } from 'node:crypto';
import * as z from 'zod/mini';
import { CallError } from '../../errors.ts';
import { withoutMark } from '../../json-syntax.ts';
import type { BearerToken } from '../../kubernetes/api.ts';
import type { Endpoint } from '../../kubernetes/exchange.ts';
import type { KubernetesSettings } from '../../node-scaler/clusters/cloud-settings.ts';
import type { Clock } from '../../time.ts';
import { readSecret, SECRET_KEPT_MS } from '../hook-credentials.ts';

const secretSchema = z.strictObject({
  token: z.string().check(z.trim(), z.regex(/^[!-~]{16,16384}$/)),
  certificate: z.optional(z.string()),
});

interface ClusterSecret {
  readonly token: string;
  readonly ca: string | undefined;
}

/** By ARN, for as long as the process lives. */
const kept = new Map<string, { readonly secret: ClusterSecret; readonly readAt: number }>();

/** The endpoint and the credentials of a cluster whose token is in Secrets Manager. A rejected token is read again, so a rotation costs no tick. */
export async function accessBySecret(
  { endpoint, secretArn }: KubernetesSettings,
  clock: Clock,
  signal: AbortSignal | undefined,
): Promise<{ readonly endpoint: Endpoint; readonly token: BearerToken }> {
  async function read(): Promise<ClusterSecret> {
    const secret = secretIn(await readSecret(secretArn, 'cluster', signal));
    if (secret === undefined) {
      const message = `the secret ${secretArn} is not the JSON {"token": "…", "certificate": "…"}: store a bearer token of the cluster, and the certificate of its authority in PEM unless that is a public one`;
      throw new CallError('rejected', 'SecretMalformed', message);
    }
    kept.set(secretArn, { secret, readAt: clock() });
    return secret;
  }
  const known = kept.get(secretArn);
  let secret = known !== undefined && Math.abs(clock() - known.readAt) < SECRET_KEPT_MS ? known.secret : await read();
  const token: BearerToken = {
    get: async () => secret.token,
    async renew(rejected) {
      if (secret.token === rejected) secret = await read();
      return secret.token === rejected ? undefined : secret.token;
    },
  };
  return { endpoint: { server: endpoint, ca: secret.ca }, token };
}

/** Errors are dropped, since they may quote the secret. The certificate is PEM, or PEM in base64 as a kubeconfig has it. */
function secretIn(text: string): ClusterSecret | undefined {
  try {
    const { token, certificate } = secretSchema.parse(JSON.parse(withoutMark(text)));
    if (certificate === undefined) return { token, ca: undefined };
    const ca = certificate.includes('-----BEGIN') ? certificate : Buffer.from(certificate, 'base64').toString();
    new X509Certificate(ca);
    return { token, ca };
  } catch {
    return undefined;
  }
}
