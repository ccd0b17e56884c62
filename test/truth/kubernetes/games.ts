import type { Client } from './client.ts';
import { gameServer, MERGE, PODS, patch, pod, post, remove, SERVERS } from './objects.ts';

/** Places game servers on nodes, and does the work of Agones for them. */
export class Games {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Starts a game server with its pod on a node. */
  async start(name: string, nodeName: string, state: string, spec: object = {}): Promise<void> {
    const { ask } = this.#client;
    const server = {
      ...gameServer(name, state, { finalizers: ['agones.dev/controller'] }),
      status: { state, nodeName },
    };
    const { uid } = (await ask(post(SERVERS, server))).body.metadata;
    const owner = { apiVersion: 'agones.dev/v1', kind: 'GameServer', name, uid, controller: true };
    const labels = { contract: 'yes', 'agones.dev/role': 'gameserver' };
    await ask(post(PODS, pod(name, { ...spec, nodeName }, { labels, ownerReferences: [owner] })));
    await ask(patch(`${PODS}/${name}/status`, MERGE, { status: { phase: 'Running' } }));
  }

  /** The players leave, so the server deletes itself. */
  async end(name: string): Promise<void> {
    await this.#client.ask(remove(`${SERVERS}/${name}`));
    await this.settle();
  }

  /** Ends the pods of deleted game servers, and lets the servers go. */
  async settle(): Promise<void> {
    const { ask } = this.#client;
    for (const { metadata } of (await ask({ path: SERVERS })).body.items) {
      if (metadata.deletionTimestamp === undefined) continue;
      await ask(remove(`${PODS}/${metadata.name}`, { gracePeriodSeconds: 0 }));
      await ask(patch(`${SERVERS}/${metadata.name}`, MERGE, { metadata: { finalizers: null } }));
    }
  }

  /** Names of the game servers that exist and are not being deleted. */
  async names(): Promise<readonly string[]> {
    const { body } = await this.#client.ask({ path: SERVERS });
    const staying = body.items.filter(({ metadata }: { metadata: object }) => !('deletionTimestamp' in metadata));
    return staying.map(({ metadata }: { metadata: { name: string } }) => metadata.name);
  }
}
