import { randomUUID } from 'node:crypto';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { ClientRequest } from 'node:http';
import type { Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { REAL_POD } from '../../../bench/real-pod.ts';
import { OWN_ONLY, PODS, pod, post, remove } from './objects.ts';
import { RealPool, scalerApi } from './real-pool.ts';

const POD_COUNT = 1_000;

test('a tick at rest over 1,000 pods reads at most a fifth of their uncompressed bytes', async () => {
  const pool = await RealPool.of(1);
  // The pool's own cleanup would delete one pod at a time.
  onTestFinished(async () => void (await pool.must(remove(`${PODS}?${OWN_ONLY}`, { gracePeriodSeconds: 0 }))));
  const containers = REAL_POD.containers.map(({ volumeMounts: _, ports: __, ...container }) => container);
  const names = Array.from({ length: POD_COUNT }, () => `web-${randomUUID()}`).values();
  const lane = async () => {
    for (const name of names) await pool.must(post(PODS, pod(name, { containers, nodeName: 'contract-1' })));
  };
  await Promise.all(Array.from({ length: 8 }, lane));

  const sockets = new Set<Socket | null>();
  const watch = (message: unknown) => {
    const { request } = message as { request: ClientRequest };
    if (request.getHeader('user-agent') === 'berth-node-scaler') sockets.add(request.socket);
  };
  subscribe('http.client.response.finish', watch);
  onTestFinished(() => void unsubscribe('http.client.response.finish', watch));
  const api = scalerApi();
  let plain = 0;
  const request: typeof api.request = async (asked) => {
    const answer = await api.request(asked);
    plain += JSON.stringify(answer).length;
    return answer;
  };
  pool.api = { ...api, request };
  expect(await pool.ticks(1)).toEqual([]);

  const read = [...sockets].reduce((sum, socket) => sum + (socket?.bytesRead ?? 0), 0);
  expect(plain).toBeGreaterThan(POD_COUNT * 2_000);
  expect(read).toBeGreaterThan(0);
  expect(read).toBeLessThan(plain / 5);
});
