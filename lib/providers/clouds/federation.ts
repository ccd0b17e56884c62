import { SignatureV4 } from '@smithy/signature-v4';
import * as z from 'zod/mini';
import { awsError } from '../../aws/call-errors.ts';
import { Sha256 } from '../../aws/sha256.ts';
import { CallError } from '../../errors.ts';
import type { Credentials } from '../../kubernetes/token.ts';
import type { AksSettings, GkeSettings } from '../../node-scaler/clusters/cloud-settings.ts';
import { ENTRA_EXCHANGE } from '../../node-scaler/clusters/cluster-settings.ts';
import type { Clock } from '../../time.ts';
import type { CloudCall } from './https.ts';
import type { TokenSource } from './tokens.ts';

/** Exchanges the role of the function for tokens of Google and Microsoft. No key is stored anywhere. */

export interface AwsIdentity {
  readonly credentials: Credentials;
  /** The region whose STS vouches for the credentials. */
  readonly region: string;
}

const CLOUD_PLATFORM = 'https://www.googleapis.com/auth/cloud-platform';
/** Without this scope Kubernetes knows the service account by a number, and not by its address. */
const EMAIL = 'https://www.googleapis.com/auth/userinfo.email';
const GOOGLE_SECONDS = 3600;

const token = z.string().check(z.regex(/^[!-~]{1,16384}$/));
const oauthAnswer = z.object({ access_token: token, expires_in: z.number() });

/** Google shows a signed request to STS, gives a federated token for it, and for that one of the service account. */
export function googleTokens(gke: GkeSettings, aws: AwsIdentity, call: CloudCall, clock: Clock): TokenSource {
  const audience = `//iam.googleapis.com/${gke.identityProvider}`;
  return async () => {
    const query = { Action: 'GetCallerIdentity', Version: '2011-06-15' };
    // Signed, so that no other pool of identities accepts the request.
    const headers = await signed(aws, clock, { query, headers: { 'x-goog-cloud-target-resource': audience } });
    const subject = encodeURIComponent(
      JSON.stringify({
        url: `https://${headers.host}?${new URLSearchParams(query)}`,
        method: 'POST',
        headers: Object.entries(headers).map(([key, value]) => ({ key, value })),
      }),
    );
    const form = new URLSearchParams({
      grant_type: 'urn:ietf:params:oauth:grant-type:token-exchange',
      audience,
      scope: CLOUD_PLATFORM,
      requested_token_type: 'urn:ietf:params:oauth:token-type:access_token',
      subject_token: subject,
      subject_token_type: 'urn:ietf:params:aws:token-type:aws4_request',
    });
    const secrets = [subject, ...secretsIn(headers)];
    const exchanged = await call({ host: 'sts.googleapis.com', method: 'POST', path: '/v1/token', form, secrets });
    const federated = exchanged.as(oauthAnswer).access_token;
    const answer = await call({
      host: 'iamcredentials.googleapis.com',
      method: 'POST',
      path: `/v1/projects/-/serviceAccounts/${gke.serviceAccount}:generateAccessToken`,
      headers: { authorization: `Bearer ${federated}` },
      json: { scope: [CLOUD_PLATFORM, EMAIL], lifetime: `${GOOGLE_SECONDS}s` },
      secrets: [federated],
    });
    return { token: answer.as(z.object({ accessToken: token })).accessToken, seconds: GOOGLE_SECONDS };
  };
}

/** STS signs a short-lived token about the role, which Entra takes in place of a client's secret. */
export function entraTokens(aks: AksSettings, aws: AwsIdentity, call: CloudCall, clock: Clock): TokenSource {
  return async (audience) => {
    const assertion = await webIdentityToken(aws, call, clock);
    const form = new URLSearchParams({
      client_id: aks.clientId,
      scope: `${audience}/.default`,
      grant_type: 'client_credentials',
      client_assertion: assertion,
      client_assertion_type: 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer',
    });
    const path = `/${aks.tenant}/oauth2/v2.0/token`;
    const answer = await call({ host: 'login.microsoftonline.com', method: 'POST', path, form, secrets: [assertion] });
    const { access_token, expires_in } = answer.as(oauthAnswer);
    return { token: access_token, seconds: expires_in };
  };
}

async function webIdentityToken(aws: AwsIdentity, call: CloudCall, clock: Clock): Promise<string> {
  const form = new URLSearchParams({
    Action: 'GetWebIdentityToken',
    Version: '2011-06-15',
    'Audience.member.1': ENTRA_EXCHANGE.audience,
    DurationSeconds: String(ENTRA_EXCHANGE.seconds),
    SigningAlgorithm: 'RS256',
  });
  const { host = '', ...own } = await signed(aws, clock, { body: form.toString() });
  // STS answers in JSON if it is asked to, and documents only XML.
  const headers = { ...own, accept: 'text/xml' };
  const { text } = await call({ host, method: 'POST', path: '/', headers, form, secrets: secretsIn(own) });
  const [, jwt] = /<WebIdentityToken>([\w.-]{1,16384})<\/WebIdentityToken>/.exec(text) ?? [];
  if (jwt !== undefined) return jwt;
  throw new CallError('rejected', 'EUNREADABLE', `the response from ${host} to GetWebIdentityToken has no token`);
}

type HttpHeaders = Record<string, string>;

/** The headers of a signed POST to the STS of the region. */
async function signed(
  { credentials, region }: AwsIdentity,
  clock: Clock,
  request: { readonly query?: Record<string, string>; readonly headers?: HttpHeaders; readonly body?: string },
): Promise<HttpHeaders> {
  const hostname = `sts.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
  const signer = new SignatureV4({ service: 'sts', region, credentials, sha256: Sha256, applyChecksum: false });
  const whole = { ...request, method: 'POST', protocol: 'https:', hostname, path: '/' };
  const { headers } = await signer
    .sign({ ...whole, headers: { ...request.headers, host: hostname } }, { signingDate: new Date(clock()) })
    .catch((error: unknown) => {
      const { kind, code, message } = awsError(error);
      const text = `no request to STS could be signed: ${message}`;
      throw new CallError(kind === 'unknown' ? 'rejected' : kind, code, text, { cause: error });
    });
  return headers;
}

/** The session token and the signature, as they are and as a form has them. */
function secretsIn(headers: HttpHeaders): string[] {
  const secrets = [headers['x-amz-security-token'] ?? '', headers.authorization?.split('Signature=')[1] ?? ''];
  return secrets.flatMap((one) => [one, encodeURIComponent(one), encodeURIComponent(encodeURIComponent(one))]);
}
