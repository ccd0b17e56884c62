import type { App, Night } from '../night.ts';

/** Applications that several nights have. */

/** An installation with its default settings. Each budget is the number of pods that it comes to. */
export interface AddOn extends Night {
  /** Of the applications that name none. */
  readonly namespace: string;
}

export const MADE_UP = 'made up';

export const DB: App = { name: 'db', kind: 'StatefulSet', cpu: 100 };
export const JOB: App = { name: 'job', kind: 'Job', work: [10, 30] };
export const TRAINING: App = {
  name: 'training',
  namespace: 'ml',
  kind: 'PyTorchJob',
  restartPolicy: 'OnFailure',
  work: [40, 120],
};
export const CRON: App = { name: 'cron', kind: 'Job', everySeconds: 60, runSeconds: 90 };
export const IDLE_RUNNER: App = { name: 'runner', namespace: 'ci', kind: 'EphemeralRunner', restartPolicy: 'Never' };

export const PORT = { ports: [{ containerPort: 80 }] };
export const PROBE = { livenessProbe: { tcpSocket: { port: 80 } } };
