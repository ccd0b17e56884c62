import { cronTimes } from '../../cron/croner.ts';
import type { KubernetesApi } from '../../kubernetes/api.ts';
import type { ClusterSettings } from '../../node-scaler/clusters/cluster-settings.ts';
import { usesNodepoolKey } from '../../node-scaler/gameservernode/original-design.ts';
import { readSpec } from '../../node-scaler/gameservernode/spec.ts';
import { limitWarnings } from '../../node-scaler/plan/warnings.ts';
import type { ReachedCluster } from '../../node-scaler/reconcile-cluster.ts';
import type { EpochMs } from '../../time.ts';
import type { Manifest } from '../scaler/installed.ts';
import {
  type Finding,
  findingsOf,
  IN_CLUSTER,
  ok,
  problem,
  reading,
  skipped,
  type Verdict,
  warning,
} from './finding.ts';

/** The checks of `berth doctor` for clusters outside EKS. */

/** Only a tick can show that the cloud trusts the role: the command cannot act as it. */
export function identityVerdict({ gke, aks, kubernetes }: ClusterSettings, role: string, isReached: boolean): Verdict {
  if (isReached) return ok('the node scaler has access');
  const mends = [
    gke &&
      `${gke.identityProvider} must trust the role ${role}, the role must be allowed to act as ${gke.serviceAccount}, and that account needs its permissions in the project and the cluster (docs/gke-and-aks.md#gke)`,
    aks &&
      `AWS must issue tokens (aws iam enable-outbound-web-identity-federation), a federated credential of ${aks.clientId} must trust the role ${role}, and that identity needs its Azure and Kubernetes permissions for the cluster (docs/gke-and-aks.md#aks)`,
    kubernetes &&
      `the function must reach ${kubernetes.endpoint}, and ${kubernetes.secretArn} must hold its certificate and a token that is bound to berth-node-scaler (docs/other-clusters.md#other-clusters)`,
  ];
  return problem('no tick has succeeded', mends.find(Boolean) ?? 'see the finding about ticks');
}

/** The roles of the node scaler: where their bindings are, and the arguments of kubectl that make one. */
const ROLES = [
  { role: 'berth-node-scaler', path: ['clusterrolebindings'], create: 'clusterrolebinding NAME --clusterrole' },
  {
    role: 'berth-node-scaler-events',
    path: ['namespaces', 'default', 'rolebindings'],
    create: 'rolebinding NAME --namespace default --role',
  },
] as const;

/** The manifests bind a group that only EKS gives, so they can be complete while the node scaler has no right. */
export async function bindingFindings(
  api: KubernetesApi,
  { gke, aks }: ClusterSettings,
  subject: string,
): Promise<Finding[]> {
  const principal = `"$(az ad sp show --id ${aks?.clientId} --query id --output tsv)"`;
  const user = gke?.serviceAccount ?? (aks && principal);
  const who = user === undefined ? '--serviceaccount kube-system:berth' : `--user ${user}`;
  // Only the settings of GKE have the name that the cluster sees.
  const isScaler = ({ kind, name }: NonNullable<Manifest['subjects']>[number]) =>
    gke === undefined ? name !== 'berth:node-scaler' && name !== aks?.clientId : kind === 'User' && name === user;
  const findings = ROLES.map(async ({ role, path, create }) => {
    const list = await reading(() =>
      api.request({ method: 'GET', path: ['apis', 'rbac.authorization.k8s.io', 'v1', ...path] }),
    );
    return findingsOf({ check: 'rights', subject }, list, IN_CLUSTER, (value) => {
      const { items } = value as { readonly items: readonly Manifest[] };
      const bound = items.flatMap(({ roleRef, subjects = [] }) => (roleRef?.name === role ? subjects : []));
      const names = bound.filter(isScaler).map(({ name }) => name);
      if (names.length > 0) return ok(`${role} is bound to ${names.join(', ')}`);
      // A warning: roles of the cloud can give the same rights.
      const mend = `kubectl create ${create.replace('NAME', `${role}-identity`)} ${role} ${who}`;
      return warning(`${role} is not bound to the identity of the node scaler`, mend);
    });
  });
  return (await Promise.all(findings)).flat();
}

/** Checks the limits of a node pool, and whether its cloud scales it too or ends its nodes. */
export async function cloudPoolFindings(
  { cloud, provider: providerOf }: Pick<ReachedCluster, 'cloud' | 'provider'>,
  { subject, name, spec: written }: { readonly subject: string; readonly name: string; readonly spec: unknown },
  now: EpochMs,
): Promise<Finding[]> {
  const [bounds, writers] = [
    { check: 'bounds', subject },
    { check: 'other writers', subject },
  ];
  const skip = (why: string) => [bounds, writers].map((about) => ({ ...about, ...skipped(why) }));
  const read = readSpec(written, cronTimes, true);
  if ('problems' in read) return skip('the object is invalid');
  const { spec } = read;
  if (cloud === undefined || !['auto', cloud].includes(spec.provider) || !usesNodepoolKey(spec.config)) {
    return skip('it has no config.nodepool');
  }
  const provider = providerOf(name, { ...spec, provider: cloud });
  const pool = await reading(async () => {
    const validation = await provider.validate();
    return { ...validation, group: validation.problems.length > 0 ? undefined : await provider.describe() };
  });
  const toRead = `log in with ${cloud === 'gke' ? 'gcloud' : 'az'} as a user who can read the cluster and its machines`;
  const change = 'change the node group as the message says';
  return [
    ...findingsOf(bounds, pool, toRead, ({ group }) => {
      if (group === undefined) return skipped('the node group cannot be used');
      const beyond = limitWarnings(spec, group, now).map((message) => problem(message, 'see config.maxNodes'));
      return beyond.length > 0 ? beyond : ok(`every target is within ${group.min} to ${group.max}`);
    }),
    ...findingsOf(writers, pool, toRead, ({ problems, warnings }) => {
      const found = [
        ...problems.map(({ message }) => problem(message, change)),
        ...warnings.map((one) => warning(one, change)),
      ];
      return found.length > 0 ? found : ok('the cloud does not scale or upgrade the node group automatically');
    }),
  ];
}
