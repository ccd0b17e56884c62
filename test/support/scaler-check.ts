import { expect, vi } from 'vitest';
import { systemClock } from '../../lib/time.ts';
import { CREDENTIALS } from '../beds/scaler-http.ts';
import type { WorkloadBed } from '../beds/scaler-workloads.ts';
import { berthCommand } from './command.ts';

/** Returns what `berth scaler check` prints for a bed's cluster. It must exit with 0. */
export async function scalerCheck({ world }: WorkloadBed): Promise<string> {
  world.now = systemClock();
  const env = {
    AWS_REGION: 'eu-central-1',
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
    AWS_ENDPOINT_URL_EKS: world.outside.endpoints.eks,
    AWS_ENDPOINT_URL_AUTO_SCALING: world.outside.endpoints.autoScaling,
  };
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  const { status, out } = await berthCommand(env, ['scaler', 'check', '--cluster', 'eu-central-1/game']);
  expect(status, out).toBe(0);
  return out;
}
