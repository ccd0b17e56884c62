import { randomBytes } from 'node:crypto';
import { type DaemonLogging, hasLogSizeLimit } from '../container-words.ts';
import type { DaemonInfo, InspectedContainer } from './api.ts';
import { type EngineConnection, ignoreStatuses } from './connection.ts';

/**
 * Reads the daemon's default logging. The API does not show the default options, so this inspects a temporary container that
 * never starts. Its name and `labels` let the agent remove it later if it is left behind.
 */
export async function readDaemonLogging(
  engine: EngineConnection,
  { LoggingDriver: driver = 'json-file' }: DaemonInfo,
  image: string,
  labels: Readonly<Record<string, string>>,
): Promise<DaemonLogging> {
  if (driver !== 'json-file') return { driver, hasLimits: true };
  const name = `berth-logging-${randomBytes(8).toString('hex')}`;
  const body = { Image: image, Cmd: ['none'], Labels: labels, HostConfig: { NetworkMode: 'none' } };
  await engine.json('POST', '/containers/create', { query: { name }, body });
  try {
    const { HostConfig } = await engine.json<InspectedContainer>('GET', `/containers/${name}/json`);
    return { driver, hasLimits: hasLogSizeLimit(HostConfig?.LogConfig?.Config) };
  } finally {
    await engine.json('DELETE', `/containers/${name}`, { query: { v: 1 } }).catch(ignoreStatuses(404, 409));
  }
}
