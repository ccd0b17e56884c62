import { CallError } from '../errors.ts';
import type { GameServerNodeSpec } from '../node-scaler/gameservernode/spec.ts';
import type { InstanceLocation } from '../node-scaler/state/observation.ts';
import type { Provider, Validation } from '../node-scaler/state/ports.ts';
import { boundedProblems, clip, type Problem } from '../schema.ts';
import { PROVIDER_CALLS, RESULTS } from '../settings/settings.ts';
import { isoTime } from '../time.ts';
import type { ProviderContext } from './context.ts';
import type { Valid } from './generated/game_server_node_pb.ts';
import type { HookClient, HookConfig } from './hook-client.ts';
import { endpointOf, type HookEndpoint } from './hook-endpoint.ts';

type HookContext = Omit<ProviderContext, 'eks' | 'autoScaling'>;

/** Hooks that do not implement Size, by host, port and server name. Kept for one tick. */
export type HooksWithoutSize = Set<string>;

/** A pool whose machines a hook orders and ends. The hook is asked for nothing that the cluster itself can answer. */
export class CustomProvider implements Provider {
  /**
   * A hook cannot be read, not even one with Size: it says how many machines there are, but not which. The ledger keeps
   * count of the ordered machines that have joined.
   */
  readonly capabilities = { changesSize: true };
  readonly #context: HookContext;
  readonly #object: string;
  readonly #spec: GameServerNodeSpec;
  readonly #withoutSize: HooksWithoutSize;
  #endpoint: Promise<HookEndpoint | { readonly problem: Problem }> | undefined;

  constructor(context: HookContext, object: string, spec: GameServerNodeSpec, withoutSize: HooksWithoutSize) {
    this.#context = context;
    this.#object = object;
    this.#spec = spec;
    this.#withoutSize = withoutSize;
  }

  async validate(): Promise<Validation> {
    const endpoint = await this.#located();
    if ('problem' in endpoint) return { problems: [endpoint.problem], warnings: [] };
    const hook = await this.#client(endpoint);
    const valid = await hook.validate(this.#config());
    if (!valid.isValid) return { problems: problemsOf(valid), warnings: [] };
    return { problems: [], warnings: [...notesOf(valid), ...(await this.#sizeWarnings(endpoint, hook))] };
  }

  async describe(): Promise<undefined> {
    return undefined;
  }

  async inspect(): Promise<undefined> {
    return undefined;
  }

  async locate(): Promise<ReadonlyMap<string, InstanceLocation>> {
    return new Map();
  }

  async increase({ by }: { readonly by: number }): Promise<void> {
    if (!Number.isSafeInteger(by) || by <= 0) {
      throw new CallError(
        'rejected',
        'FieldValueInvalid',
        `increase_size: expected a whole number of at least 1, got ${by}`,
      );
    }
    const hook = await this.#reached();
    // One id for each order: a hook that receives the request twice can tell that it is the same order.
    const requestId = `${this.#context.cluster}/${this.#object}/${isoTime(this.#context.clock())}`;
    const { provider, values } = this.#config();
    await hook.increase(by, { provider, values: { ...values, requestId } });
  }

  endMachine({ node }: { readonly node: string }): Promise<void> {
    return this.endNodes([node]);
  }

  /** Ends the machines of all these nodes with one call. */
  async endNodes(nodes: readonly string[]): Promise<void> {
    const hook = await this.#reached();
    await hook.delete(nodes, this.#config());
  }

  #config(): HookConfig {
    return { provider: 'custom', values: { ...this.#spec.config } };
  }

  #located(): Promise<HookEndpoint | { readonly problem: Problem }> {
    const { grpcHook } = this.#spec;
    if (grpcHook === undefined) throw new Error('a spec with provider custom has no grpcHook: it was not validated');
    this.#endpoint ??= endpointOf(grpcHook, (service) => this.#context.resolveService(service));
    return this.#endpoint;
  }

  async #reached(): Promise<HookClient> {
    const endpoint = await this.#located();
    if (!('problem' in endpoint)) return this.#client(endpoint);
    const { path, message } = endpoint.problem;
    throw new CallError('rejected', 'NoAddress', `${path}: ${message}`);
  }

  /** Imports gRPC only when it is needed: most clusters have no hook. */
  async #client(endpoint: HookEndpoint): Promise<HookClient> {
    const { hookClient } = await import('./hook-client.ts');
    return hookClient(endpoint, this.#context.signal, await this.#context.hookCredentials?.(endpoint));
  }

  /** Warnings about the size that a hook reports. Size is optional, so a failure of it does not stop the pool. */
  async #sizeWarnings({ host, port, serverName }: HookEndpoint, hook: HookClient): Promise<string[]> {
    const key = `${host}:${port} ${serverName}`;
    if (this.#withoutSize.has(key)) return [];
    try {
      const { target, ready } = await hook.size(this.#config());
      if (ready >= target) return [];
      return [
        `the hook runs ${ready} of ${target} machines: if that does not change, check why the others do not start`,
      ];
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      if (error.code !== 'UNIMPLEMENTED') return [`the size of the node group could not be read: ${error.message}`];
      this.#withoutSize.add(key);
      return [];
    }
  }
}

function problemsOf({ details }: Valid): Problem[] {
  if (details.length === 0) {
    const message = 'the hook rejects the config without a reason: check its logs, and make it return details';
    return [{ path: 'spec.config', message }];
  }
  return boundedProblems(
    details.map(({ type, message, field }) => ({ path: pathOf(field), message: `${type}: ${message}` })),
  );
}

/** The notes of a hook about a config that is valid; bounded. */
function notesOf({ details }: Valid): string[] {
  return details.slice(0, RESULTS.maxProblems).map(({ message, field }) => {
    return clip(field === '' ? message : `${pathOf(field)}: ${message}`, PROVIDER_CALLS.messageLength);
  });
}

/** The full path of a field. Hooks name a field by its key, or by its path. */
function pathOf(field: string): string {
  if (field === '') return 'spec.config';
  if (field.startsWith('spec.')) return field;
  return field.startsWith('config.') ? `spec.${field}` : `spec.config.${field}`;
}
