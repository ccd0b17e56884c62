import { join } from 'node:path';
import type { Part } from '../part.ts';
import { installedPrograms, PYTHON } from '../python.ts';
import { freePort, isListening, startServer } from '../server.ts';

/** The machines of the node scaler's pools beside moto, which answers as EKS, EC2 and EC2 Auto Scaling do. */
export const part: Part = {
  name: 'node-groups',
  beside: 'moto 5.2.5',
  needs: [PYTHON],
  async start(progress) {
    const programs = await installedPrograms(progress);
    const port = await freePort();
    progress('starting moto');
    const command = [join(programs, 'moto_server'), '--host', '127.0.0.1', '--port', String(port)];
    const server = await startServer({ command }, () => isListening(port));
    const env = {
      AWS_ENDPOINT_URL: `http://127.0.0.1:${port}`,
      AWS_REGION: 'eu-central-1',
      TRUTH_PYTHON: join(programs, 'python'),
    };
    return { env, stop: () => server.stop() };
  },
};
