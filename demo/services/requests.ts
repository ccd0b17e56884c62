import { pause } from '../../lib/client/pause.ts';
import { SERVICE, type WebPool } from './web-pool.ts';

export interface Answer {
  readonly slot: string;
  readonly nodeId: string;
  readonly version: string;
  readonly pid: number;
}

/** Sends a request to each endpoint, as a proxy would. Those that do not answer are left out. */
export async function askAll({ berth, pool }: WebPool): Promise<Answer[]> {
  const endpoints = await berth.serviceEndpoints(pool, SERVICE);
  const answers = endpoints.map(async ({ address, port, slot, nodeId }): Promise<Answer[]> => {
    try {
      const answer = await fetch(`http://${address}:${port}`, { signal: AbortSignal.timeout(5_000) });
      const [version = '', pid] = (await answer.text()).split(' ');
      return [{ slot, nodeId, version, pid: Number(pid) }];
    } catch {
      return [];
    }
  });
  return (await Promise.all(answers)).flat();
}

/** Asks all endpoints again and again until `work` is done. Answers its outcome, and the answers of each round. */
export async function underRequests<T>(web: WebPool, work: Promise<T>): Promise<{ outcome: T; rounds: Answer[][] }> {
  const rounds: Answer[][] = [];
  let isOver = false;
  const asking = async (): Promise<void> => {
    for (; !isOver; await pause(200)) rounds.push(await askAll(web));
  };
  const ended = work.finally(() => {
    isOver = true;
  });
  const [outcome] = await Promise.all([ended, asking()]);
  return { outcome, rounds };
}
