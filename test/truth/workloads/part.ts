import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { kubeconfigText } from '../../../sim/kubernetes/kubeconfig.ts';
import { startCommand, temporaryFolder } from '../command.ts';
import { type CondaProgram, located, toolOf } from '../conda.ts';
import { API_SERVER, part as kubernetes, startKubernetes } from '../kubernetes/part.ts';
import type { Part } from '../part.ts';
import type { Server } from '../server.ts';

const SCHEDULER: CondaProgram = { ...API_SERVER, program: 'kube-scheduler' };
const CONTROLLERS: CondaProgram = { ...API_SERVER, program: 'kube-controller-manager' };

/** Applications on a schedule. The API server is not shared with other parts, whose tests write what controllers would undo. */
export const part: Part = {
  name: 'workloads',
  beside: 'kube-scheduler and kube-controller-manager',
  needs: [...kubernetes.needs, toolOf(SCHEDULER), toolOf(CONTROLLERS)],
  async start(progress) {
    const [scheduler, controllers] = [await located(SCHEDULER, progress), await located(CONTROLLERS, progress)];
    const cluster = await startKubernetes(progress, false);
    const { KUBERNETES_URL: url = '', KUBERNETES_CA: caPem = '', KUBERNETES_TOKENS: tokens = '' } = cluster.env;
    const kubeconfig = kubeconfigText({ name: 'truth', url, caPem, token: JSON.parse(tokens).admin });
    const start = (program: string, ...flags: string[]): Server => {
      const folder = temporaryFolder();
      writeFileSync(join(folder, 'kubeconfig'), kubeconfig);
      const command = [program, '--kubeconfig=kubeconfig', '--leader-elect=false', '--secure-port=0', ...flags];
      const running = startCommand({ command, folder, cwd: folder });
      void running.endedByItself().then((status) => progress(`${program} ended with ${status}:\n${running.output}`));
      return running;
    };
    const servers = [
      // The scheduler can miss that a claim was bound (kubernetes/kubernetes#93552). By default it tries such a pod again after
      // five minutes, which is longer than a test waits.
      start(scheduler, '--pod-max-in-unschedulable-pods-duration=1s'),
      // The test's kubelets send no heartbeats. The default folder for plugins belongs to the system.
      start(controllers, '--node-monitor-grace-period=1h', '--flex-volume-plugin-dir=plugins'),
    ];
    return { ...cluster, stop: () => Promise.allSettled(servers.map((one) => one.stop())).then(cluster.stop) };
  },
};
