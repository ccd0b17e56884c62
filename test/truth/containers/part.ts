import { NoDockerdError, startDockerd } from '../../../bench/dockerd.ts';
import { findProgram } from '../../../lib/agent/drivers/process.ts';
import { LeftOutError, type Part } from '../part.ts';

/** The agent's container driver with a Docker daemon of its own. */
export const part: Part = {
  name: 'containers',
  beside: 'dockerd',
  needs: [],
  async start(progress) {
    if (!findProgram('docker-registry', process.env.PATH))
      throw new LeftOutError('docker-registry (Debian: apt-get install docker-registry)');
    progress('starting dockerd');
    const { command, version, stop } = await startDockerd().catch((error: unknown) => {
      throw error instanceof NoDockerdError ? new LeftOutError(error.message, { cause: error }) : error;
    });
    return { env: { TRUTH_DOCKER: command }, version, stop };
  },
};
