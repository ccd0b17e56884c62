import { part as kubernetes, startKubernetes } from '../kubernetes/part.ts';
import { part as moto } from '../node-groups/part.ts';
import type { Part } from '../part.ts';

/** The five steps of docs/install-node-scaler.md, on an API server in which nothing is installed and a node group of moto. */
export const part: Part = {
  name: 'office-hours',
  beside: `${moto.beside} and ${kubernetes.beside}`,
  needs: [...kubernetes.needs, ...moto.needs],
  async start(progress) {
    const aws = await moto.start(progress);
    const cluster = await startKubernetes(progress, false).catch(async (error: unknown) => {
      await aws.stop();
      throw error;
    });
    return { ...cluster, env: { ...aws.env, ...cluster.env }, stop: () => cluster.stop().finally(aws.stop) };
  },
};
