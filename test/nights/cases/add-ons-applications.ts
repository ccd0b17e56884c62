import { MARKED, SAFE_TO_EVICT } from '../night.ts';
import { type AddOn, PORT, PROBE } from './apps.ts';

/** Databases, storage, queues and runners of work. */
export const APPLICATIONS: readonly AddOn[] = [
  {
    name: 'airflow',
    namespace: 'airflow',
    source:
      'github.com/apache/airflow chart/templates/workers/worker-deployment.yaml, pull/40229 (001394a, with the default of June 2024)',
    assumed: "the chart was not rendered; all but the worker's mark and Redis are from memory",
    apps: [
      { name: 'airflow-scheduler', annotations: SAFE_TO_EVICT },
      { name: 'airflow-api-server' },
      { name: 'airflow-worker', kind: 'StatefulSet', graceSeconds: 600, annotations: MARKED },
      { name: 'airflow-redis', kind: 'StatefulSet', graceSeconds: 600, annotations: SAFE_TO_EVICT },
      { name: 'airflow-postgresql', kind: 'StatefulSet' },
    ],
  },
  {
    name: 'argo-workflows',
    namespace: 'argo',
    source:
      'github.com/argoproj/argo-helm charts/argo-workflows; github.com/argoproj/argo-workflows workflow/controller/workflowpod.go (1.0.18 at af0a9310 2026-07-02)',
    assumed: 'one step is running',
    apps: [
      { name: 'argo-workflows-workflow-controller' },
      { name: 'argo-workflows-server' },
      { name: 'step', namespace: 'flows', kind: 'Workflow', work: [40, 25] },
    ],
  },
  {
    name: 'cloudnative-pg',
    namespace: 'cnpg-system',
    source:
      'github.com/cloudnative-pg/cloudnative-pg releases/cnpg-1.30.0.yaml; pkg/specs (1.30.0 at a95a534db 2026-08-21)',
    assumed: 'three instances; clients stay until the smart shutdown ends; no switchover',
    apps: [
      { name: 'cnpg-controller-manager', graceSeconds: 10 },
      {
        name: 'pg-primary',
        namespace: 'postgres',
        kind: 'Cluster',
        ownerName: 'pg',
        replicas: 1,
        graceSeconds: 1800,
        stopSeconds: 190,
        madeBy: 'cnpg-controller-manager',
        volume: 'ebs',
        minAvailable: 1,
      },
      {
        name: 'pg-replica',
        namespace: 'postgres',
        kind: 'Cluster',
        ownerName: 'pg',
        replicas: 2,
        graceSeconds: 1800,
        stopSeconds: 190,
        madeBy: 'cnpg-controller-manager',
        volume: 'ebs',
        minAvailable: 1,
      },
    ],
  },
  {
    name: 'github-runners',
    namespace: 'arc-systems',
    source:
      'github.com/actions/actions-runner-controller charts/gha-runner-scale-set-controller; controllers/actions.github.com, charts/gha-runner-scale-set (0.14.2 at 2ee6b3b8 2026-06-30)',
    assumed: 'one build is running',
    apps: [
      { name: 'gha-rs-controller', graceSeconds: 10 },
      {
        name: 'listener',
        kind: 'AutoscalingListener',
        restartPolicy: 'Never',
        graceSeconds: 60,
        madeBy: 'gha-rs-controller',
      },
      { name: 'runner', namespace: 'arc-runners', kind: 'EphemeralRunner', work: [40, 25] },
    ],
  },
  {
    name: 'jenkins',
    namespace: 'jenkins',
    source: 'github.com/jenkinsci/kubernetes-plugin DefaultRestartPolicy (a82d78a0 2026-03-25), PodTemplate.java',
    assumed: 'one build is running; the controller is from memory',
    apps: [
      { name: 'jenkins', kind: 'StatefulSet' },
      { name: 'agent', kind: 'none', labels: { 'jenkins/label': 'maven' }, work: [40, 25] },
    ],
  },
  {
    name: 'jupyterhub',
    namespace: 'jupyterhub',
    source:
      'github.com/jupyterhub/zero-to-jupyterhub-k8s jupyterhub; github.com/jupyterhub/kubespawner objects.py (48ea50e3 2026-07-24)',
    assumed: 'one notebook is still open; the culler needs an idle hour',
    apps: [
      { name: 'continuous-image-puller', kind: 'DaemonSet', graceSeconds: 0 },
      { name: 'hub', volume: 'ebs' },
      { name: 'proxy', graceSeconds: 60 },
      { name: 'user-scheduler', replicas: 2, minAvailable: 1 },
      {
        name: 'jupyter-user',
        kind: 'none',
        restartPolicy: 'OnFailure',
        startsOnce: true,
        volume: 'ebs',
        container: PORT,
      },
    ],
  },
  {
    name: 'longhorn',
    namespace: 'longhorn-system',
    source:
      'github.com/longhorn/longhorn chart; github.com/longhorn/longhorn-manager controller, csi at 5ddaa369f (1.12.0-dev at bb2f2223 2026-08-21)',
    assumed: "one volume; the instance managers' budgets never release",
    apps: [
      { name: 'longhorn-manager', kind: 'DaemonSet', priority: 1e9 },
      { name: 'longhorn-driver-deployer', priority: 1e9 },
      { name: 'longhorn-ui', replicas: 2, priority: 1e9 },
      { name: 'csi-attacher', replicas: 3, priority: 1e9, minAvailable: 1 },
      { name: 'csi-provisioner', replicas: 3, priority: 1e9, minAvailable: 1 },
      {
        name: 'instance-manager',
        kind: 'InstanceManager',
        restartPolicy: 'Never',
        madeBy: 'longhorn-manager',
        onOpenNodes: true,
        priority: 1e9,
        container: PROBE,
        minAvailable: 99,
      },
      { name: 'db', namespace: 'stored', kind: 'StatefulSet', volume: 'longhorn' },
    ],
  },
  {
    name: 'rabbitmq',
    namespace: 'rabbitmq-system',
    source:
      'github.com/rabbitmq/cluster-operator config/manager; internal/resource/statefulset.go (06cda8e8 2026-08-06)',
    apps: [
      { name: 'rabbitmq-cluster-operator', graceSeconds: 10 },
      { name: 'rabbit-server', namespace: 'queues', kind: 'StatefulSet', graceSeconds: 604800 },
    ],
  },
  {
    name: 'spark-operator',
    namespace: 'spark-operator',
    source: 'github.com/kubeflow/spark-operator charts/spark-operator-chart (2.5.0-rc.0 at 38082f33 2026-08-21)',
    assumed: 'one application has run for five hours; its pods are from memory',
    apps: [
      { name: 'spark-operator-controller' },
      {
        name: 'spark-operator-webhook',
        webhooks: [
          {
            name: 'mutate--v1-pod.sparkoperator.k8s.io',
            isMutating: true,
            failsClosed: true,
            namespaces: [['kubernetes.io/metadata.name', 'In', 'default']],
            objects: [['sparkoperator.k8s.io/launched-by-spark-operator', 'In', 'true']],
          },
        ],
      },
      {
        name: 'driver',
        namespace: 'default',
        kind: 'SparkApplication',
        labels: { 'sparkoperator.k8s.io/launched-by-spark-operator': 'true', 'spark-role': 'driver' },
        work: [300, 25],
        container: PORT,
      },
      {
        name: 'exec',
        namespace: 'default',
        kind: 'Pod',
        replicas: 2,
        labels: { 'sparkoperator.k8s.io/launched-by-spark-operator': 'true', 'spark-role': 'executor' },
        work: [300, 25],
        container: PORT,
      },
    ],
  },
  {
    name: 'strimzi',
    namespace: 'kafka',
    source:
      'github.com/strimzi/strimzi-kafka-operator helm-charts/helm3/strimzi-kafka-operator; cluster-operator (WorkloadUtils, PodDisruptionBudgetUtils) (8541da1e33 2026-08-22)',
    assumed: 'three brokers',
    apps: [
      { name: 'strimzi-cluster-operator' },
      {
        name: 'broker',
        kind: 'StrimziPodSet',
        replicas: 3,
        madeBy: 'strimzi-cluster-operator',
        volume: 'ebs',
        minAvailable: 2,
      },
    ],
  },
];
