import * as z from 'zod/mini';
import { objectOf, shown } from '../../schema.ts';

/** The settings of clusters outside EKS. Their patterns also keep each value within its part of a URL. */

function matching(pattern: RegExp, error: string) {
  return z.string({ error }).check(z.regex(pattern, { error }));
}

/**
 * Like `matching`, for a field where people paste credentials by mistake. The error omits a value that may be a secret.
 */
function matchingWithoutEcho(pattern: RegExp, error: string, mayBeSecret: RegExp) {
  const hidden = { error: `expected ${error}. The value is not shown, since it may be a secret`, abort: true };
  return z.string({ error }).check(
    z.refine((value) => !mayBeSecret.test(value), hidden),
    z.regex(pattern, { error }),
  );
}

export const secretArnSchema = matchingWithoutEcho(
  /^arn:aws(-[a-z]{1,8}){0,3}:secretsmanager:[a-z0-9-]{1,40}:\d{12}:secret:[\w/+=.@-]{1,512}-[A-Za-z0-9]{6}$/,
  'the complete ARN of a secret, with its last six characters, such as arn:aws:secretsmanager:eu-central-1:111122223333:secret:hook-AbCdEf',
  /^(?!arn:).{16}|\n/,
);

const guid = (what: string) =>
  matching(
    /^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$/,
    `${what}, such as 00000000-1111-2222-3333-444444444444`,
  );

export const gkeSchema = objectOf({
  /** Id of the project that has the cluster. */
  project: matching(/^([a-z0-9.-]{1,63}:)?[a-z][a-z0-9-]{0,29}$/, 'the id of a project, such as my-games'),
  /** Workload identity provider that trusts the role of the node scaler. */
  identityProvider: matching(
    /^projects\/\d{1,20}\/locations\/global\/workloadIdentityPools\/[a-z0-9-]{1,32}\/providers\/[a-z0-9-]{1,32}$/,
    'projects/NUMBER/locations/global/workloadIdentityPools/POOL/providers/PROVIDER',
  ),
  /** Address of the service account that the node scaler acts as. */
  serviceAccount: matching(
    /^[a-z0-9-]{1,64}@[a-z0-9.-]{1,128}\.gserviceaccount\.com$/,
    'the address of a service account, such as berth@my-games.iam.gserviceaccount.com',
  ),
});

export const aksSchema = objectOf({
  /** Id of the subscription that has the cluster. */
  subscription: guid('the id of a subscription'),
  /** Resource group of the cluster itself, not that of its machines. */
  resourceGroup: matching(/^[^\s/\\?#%]{0,89}[^\s/\\?#%.]$/, 'the name of a resource group'),
  /** Id of the Entra tenant. */
  tenant: guid('the id of a tenant'),
  /** Client id of the identity whose federated credential trusts the role of the node scaler. */
  clientId: guid('the client id of an identity'),
});

const ENDPOINT = 'the address of an API server, such as https://games.example.com:6443';
const ENDPOINT_PATTERN = /^https:\/\/[\w.-]{1,253}(:[1-9]\d{0,4})?(\/[\w./-]{0,200})?$/;

export const kubernetesSchema = objectOf({
  /** Address of the API server. */
  endpoint: matchingWithoutEcho(ENDPOINT_PATTERN, ENDPOINT, /[@?]/).check(
    z.refine((url) => !ENDPOINT_PATTERN.test(url) || URL.canParse(url), {
      error: ({ input }) => `expected ${ENDPOINT}, got ${shown(input)}`,
    }),
  ),
  /** Secret of Secrets Manager with the JSON `{"token": "…", "certificate": "…"}`. */
  secretArn: secretArnSchema,
});

export type GkeSettings = z.output<typeof gkeSchema>;
export type AksSettings = z.output<typeof aksSchema>;
export type KubernetesSettings = z.output<typeof kubernetesSchema>;
