import type { ObjectInput } from '../kubernetes/kube-object.ts';
import { objectSelector } from '../kubernetes/selectors.ts';
import type { ClusterContent } from './cluster-content.ts';

/** Each requirement is a key, an operator and its values. */
type Selector = readonly (readonly [key: string, operator: string, ...values: string[]])[];

export interface Webhook {
  readonly name: string;
  readonly isMutating?: boolean;
  readonly failsClosed?: boolean;
  /** Whether it is called for new pods or for changes of nodes. Default `pods`. */
  readonly resource?: 'pods' | 'nodes';
  readonly namespaces?: Selector;
  readonly objects?: Selector;
}

/** The pods that serve a webhook. They have its name as their label `app`. */
interface Server {
  readonly name: string;
  readonly namespace: string;
  isUp(): boolean;
}

/** Calls the admission webhooks that pods of the cluster serve. A namespace has no label but its name. */
export class Webhooks {
  /** No pod is admitted to these, although every webhook looks healthy, as with an expired certificate. */
  readonly refusedNamespaces = new Set<string>();
  readonly #content: ClusterContent;
  readonly #all: (Webhook & { readonly server: Server })[] = [];
  /** An installation lets a webhook refuse nothing before its server has first started. */
  readonly #started = new Set<Server>();

  constructor(content: ClusterContent) {
    this.#content = content;
  }

  register(server: Server, webhooks: readonly Webhook[]): void {
    if (webhooks.length === 0) return;
    const service = { name: server.name, namespace: server.namespace };
    const spec = { selector: { app: server.name } };
    this.#content.add('services', { apiVersion: 'v1', kind: 'Service', metadata: service, spec });
    for (const [at, webhook] of webhooks.entries()) {
      const kind = `${webhook.isMutating ? 'Mutating' : 'Validating'}WebhookConfiguration`;
      this.#content.add(`${kind.toLowerCase()}s`, {
        apiVersion: 'admissionregistration.k8s.io/v1',
        kind,
        metadata: { name: at === 0 ? server.name : `${server.name}-${at}` },
        webhooks: [{ ...entryOf(webhook), clientConfig: { service } }],
      });
      this.#all.push({ ...webhook, server });
    }
  }

  noteStartedServers(): void {
    for (const { server } of this.#all) if (!this.#started.has(server) && server.isUp()) this.#started.add(server);
  }

  /** The pod with the labels `injected` and `injected/SERVER` of the mutating webhooks that answer. Undefined: it is refused. */
  admit(pod: ObjectInput): ObjectInput | undefined {
    const { namespace = 'default', labels = {} } = pod.metadata;
    if (this.refusedNamespaces.has(namespace)) return undefined;
    const called = this.#all.filter(
      ({ resource = 'pods', namespaces, objects }) =>
        resource === 'pods' &&
        objectSelector(written(namespaces))({ 'kubernetes.io/metadata.name': namespace }) &&
        objectSelector(written(objects))(labels),
    );
    if (called.some(({ failsClosed, server }) => failsClosed && this.#isDown(server))) return undefined;
    const injectors = called.filter(({ isMutating, server }) => isMutating && server.isUp());
    const added = injectors.flatMap(({ server }) => ['injected', `injected/${server.name}`]).map((key) => [key, 'yes']);
    return { ...pod, metadata: { ...pod.metadata, labels: { ...labels, ...Object.fromEntries(added) } } };
  }

  /** The name of a webhook that now refuses every change of a node. */
  refuserOfNodes(): string | undefined {
    return this.#all.find((one) => one.resource === 'nodes' && one.failsClosed && this.#isDown(one.server))?.name;
  }

  #isDown(server: Server): boolean {
    return this.#started.has(server) && !server.isUp();
  }
}

function entryOf({ name, failsClosed, resource = 'pods', namespaces, objects }: Webhook): object {
  const operations = [resource === 'pods' ? 'CREATE' : 'UPDATE'];
  return {
    name,
    rules: [{ apiGroups: [''], apiVersions: ['v1'], operations, resources: [resource] }],
    failurePolicy: failsClosed ? 'Fail' : 'Ignore',
    namespaceSelector: written(namespaces),
    objectSelector: written(objects),
  };
}

function written(selector: Selector = []): Parameters<typeof objectSelector>[0] {
  return { matchExpressions: selector.map(([key, operator, ...values]) => ({ key, operator, values })) };
}
