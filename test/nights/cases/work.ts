import type { App, Night } from '../night.ts';
import { MADE_UP, PORT, PROBE } from './apps.ts';

function work(name: string, assumed: string, ...apps: readonly App[]): Night {
  const web = { name: 'web', namespace: 'shop', replicas: 3 };
  return { name: `work-${name}`, source: MADE_UP, assumed, apps: [web, ...apps] };
}

/** Real work can be old, and have ports, probes or any owner. A rule that guesses which pods last would cut some of it short. */
export const WORK: readonly Night[] = [
  work('job', 'a Job', { name: 'job', kind: 'Job', work: [40, 25] }),
  work('long-job', 'it has run since the morning', { name: 'job', kind: 'Job', container: PROBE, work: [660, 25] }),
  work('long-task', 'it has run for five hours', { name: 'task', kind: 'none', work: [300, 25] }),
  work('warm-runner', 'it waited all day, and now builds', {
    name: 'runner',
    kind: 'EphemeralRunner',
    work: [660, 25],
  }),
  work('build-with-service', 'its database container has probes and a port', {
    name: 'build',
    kind: 'none',
    container: { ...PORT, ...PROBE, readinessProbe: PROBE.livenessProbe },
    work: [40, 25],
  }),
  work('training', 'an operator runs it', {
    name: 'worker',
    kind: 'PyTorchJob',
    restartPolicy: 'OnFailure',
    replicas: 2,
    container: PORT,
    work: [300, 25],
  }),
  work('busy-notebook', 'it computes, and is then closed', {
    name: 'notebook',
    kind: 'none',
    restartPolicy: 'OnFailure',
    container: PORT,
    volume: 'ebs',
    work: [480, 25],
  }),
  work(
    'flink-batch',
    'a batch job has the pods of a streaming one',
    { name: 'jobmanager' },
    { name: 'taskmanager', kind: 'Deployment', replicas: 2, container: PORT, work: [40, 25], uses: 'jobmanager' },
  ),
];
