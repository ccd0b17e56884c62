import * as z from 'zod/mini';
import { CallError } from '../../errors.ts';
import type { BearerToken } from '../../kubernetes/api.ts';
import type { Endpoint } from '../../kubernetes/exchange.ts';
import { onlyOnce } from '../../node-scaler/context/tick-context.ts';
import { errorWithCode } from './error-text.ts';
import { allPages, type CloudAnswer, type CloudCall, type CloudRequest, unlessNotFound } from './https.ts';

/** The calls to AKS. Microsoft does not support changing its nodes through the compute APIs. */

const HOST = 'management.azure.com';
const VERSION = 'api-version=2026-04-01';

/** Audiences of tokens: the Resource Manager, and the application that is the API server of every cluster of AKS. */
export const AZURE_AUDIENCES = { manager: `https://${HOST}`, kubernetes: '6dae42f8-4368-4678-94ff-3960e28e3630' };

const text = z.nullish(z.string());
const failure = z.nullish(z.object({ code: text, message: text }));

const clusterSchema = z.object({
  properties: z.object({
    aadProfile: z.nullish(z.object({})),
    autoUpgradeProfile: z.nullish(z.object({ upgradeChannel: text, nodeOSUpgradeChannel: text })),
  }),
});

/** Loose, because a PUT has to send back every setting, also those that Berth does not know. */
const poolSchema = z.looseObject({
  count: z.nullish(z.int().check(z.gte(0))),
  eTag: text,
  provisioningState: z.string(),
  orchestratorVersion: text,
  currentOrchestratorVersion: text,
  nodeImageVersion: text,
  scaleSetPriority: text,
  type: text,
  mode: text,
  scaleDownMode: text,
  enableAutoScaling: z.nullish(z.boolean()),
  powerState: z.nullish(z.looseObject({ code: text })),
  upgradeSettings: z.nullish(z.looseObject({ maxSurge: text })),
  nodeTaints: z.nullish(z.array(z.string())),
  status: z.nullish(z.object({ provisioningError: failure })),
});

const machineSchema = z.object({ name: z.string(), properties: z.nullish(z.object({ resourceId: text })) });

export type AgentPool = z.output<typeof poolSchema>;
export type AksMachine = z.output<typeof machineSchema>;

/** How an operation has ended. `error` is undefined for a success. */
export interface OperationEnd {
  readonly status: string;
  readonly code?: string | undefined;
  readonly error: string | undefined;
}

export class AzureApi {
  readonly #call: CloudCall;
  readonly #token: BearerToken;
  readonly #cluster: string;

  constructor(
    call: CloudCall,
    token: BearerToken,
    { subscription, resourceGroup, name }: Readonly<Record<'subscription' | 'resourceGroup' | 'name', string>>,
  ) {
    this.#call = call;
    this.#token = token;
    const group = `/subscriptions/${subscription}/resourceGroups/${encodeURIComponent(resourceGroup)}`;
    this.#cluster = `${group}/providers/Microsoft.ContainerService/managedClusters/${name}`;
  }

  /** Read once for all pools. */
  readonly cluster = onlyOnce(
    async () => (await this.#send('GET', `${this.#cluster}?${VERSION}`)).as(clusterSchema).properties,
  );

  async endpoint(): Promise<Endpoint> {
    // The kubeconfig of any other cluster has the key of an administrator, which Berth must never hold.
    if (!(await this.cluster()).aadProfile) {
      const message = 'the cluster does not accept Entra tokens: run `az aks update --enable-aad` for it';
      throw new CallError('rejected', 'NoEntraIntegration', message);
    }
    const answer = await this.#send('POST', `${this.#cluster}/listClusterUserCredential?${VERSION}`);
    const [first] = answer.as(z.object({ kubeconfigs: z.array(z.object({ value: z.string() })) })).kubeconfigs;
    const kubeconfig = Buffer.from(first?.value ?? '', 'base64').toString();
    const [server, ca] = ['server', 'certificate-authority-data'].map(
      (key) => new RegExp(`^ +${key}: "?([^\\s"]+)`, 'm').exec(kubeconfig)?.[1],
    );
    if (server && ca) return { server, ca: Buffer.from(ca, 'base64').toString() };
    throw new CallError('rejected', 'EUNREADABLE', 'the kubeconfig from AKS has no server or no certificate');
  }

  async agentPool(name: string): Promise<AgentPool | undefined> {
    const answer = await this.#send('GET', this.#ofPool(name)).catch(unlessNotFound);
    return answer?.as(z.object({ properties: poolSchema })).properties;
  }

  machines(pool: string): Promise<AksMachine[]> {
    return allPages(async (next) => {
      const answer = await this.#send('GET', next ?? this.#ofPool(pool, '/machines'));
      const { value, nextLink } = answer.as(z.object({ value: z.array(machineSchema), nextLink: text }));
      return { items: value, next: nextLink ? pathIn(nextLink) : undefined };
    });
  }

  /** Absolute, so it is only sent for the version that was read. Returns the path of the operation. */
  async setCount(name: string, read: AgentPool, count: number): Promise<string | undefined> {
    const { eTag, provisioningState: _, status: _status, currentOrchestratorVersion: _version, ...rest } = read;
    // A request that names an image starts a rollback to it.
    const { nodeImageVersion: _image, ...settings } = rest;
    if (!eTag) throw new CallError('rejected', 'EUNREADABLE', `node pool ${name} has no eTag, so it is not changed`);
    const change = { json: { properties: { ...settings, count } }, headers: { 'if-match': eTag }, isChange: true };
    return operationIn(await this.#send('PUT', this.#ofPool(name), change));
  }

  /** Returns the path of the operation. */
  async deleteMachines(pool: string, machineNames: readonly string[]): Promise<string | undefined> {
    const change = { json: { machineNames }, isChange: true };
    return operationIn(await this.#send('POST', this.#ofPool(pool, '/deleteMachines'), change));
  }

  /** Its path lies outside the cluster, so a role that was given for the cluster alone may not read it. */
  async operation(path: string): Promise<OperationEnd | 'running'> {
    const answer = await this.#send('GET', path);
    const { status, error } = answer.as(z.object({ status: z.string(), error: failure }));
    if (status === 'Succeeded') return { status, error: undefined };
    if (status !== 'Failed' && status !== 'Canceled') return 'running';
    return {
      status,
      code: error?.code ?? undefined,
      error: error ? errorWithCode(error.code, error.message ?? '') : status,
    };
  }

  #ofPool(name: string, below = ''): string {
    return `${this.#cluster}/agentPools/${encodeURIComponent(name)}${below}?${VERSION}`;
  }

  #send(method: CloudRequest['method'], path: string, more: Partial<CloudRequest> = {}): Promise<CloudAnswer> {
    return this.#call({ host: HOST, method, path, token: this.#token, ...more });
  }
}

/** Undefined if the answer names none. The state of the pool then shows how the change ends. */
function operationIn({ headers }: CloudAnswer): string | undefined {
  const url = headers['azure-asyncoperation'];
  return typeof url === 'string' && URL.canParse(url) ? pathIn(url) : undefined;
}

/** The host of a link is dropped, since the token is for the Resource Manager alone. */
function pathIn(link: string): string {
  if (!URL.canParse(link)) throw new CallError('rejected', 'EUNREADABLE', 'the link to the next page is not a URL');
  const { pathname, search } = new URL(link);
  return pathname + search;
}
