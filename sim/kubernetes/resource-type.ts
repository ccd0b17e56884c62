import { EVENT, NODE } from './built-in-schemas.ts';
import type { Schema } from './structural-schema.ts';

/** A column of `kubectl get`, as a CRD describes it. */
export interface PrinterColumn {
  readonly name: string;
  /** `date` is shown as an age. */
  readonly type: string;
  readonly jsonPath: string;
  readonly description?: string;
  /** Above 0: shown with `-o wide` only. */
  readonly priority?: number;
}

/** Paths of the replica counts for the scale subresource, such as `.spec.replicas`. */
export interface ScalePaths {
  readonly specReplicasPath: string;
  readonly statusReplicasPath: string;
}

export interface ResourceType {
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  /** The plural. */
  readonly resource: string;
  readonly singular: string;
  readonly kind: string;
  readonly shortNames: readonly string[];
  readonly namespaced: boolean;
  /** True for custom resources. They take no strategic merge patch, and every update must name a version. */
  readonly custom: boolean;
  /** True if status is a subresource. Then only writes to the subresource change it. */
  readonly status: boolean;
  readonly scale?: ScalePaths | undefined;
  /** Columns of a custom resource. Default: name and age. */
  readonly columns?: readonly PrinterColumn[] | undefined;
  /** Undefined: any JSON is valid. */
  readonly schema?: Schema | undefined;
}

export function apiVersionOf({ group, version }: Pick<ResourceType, 'group' | 'version'>): string {
  return group === '' ? version : `${group}/${version}`;
}

/** The kind as the API server's errors name it: `GameServerNode.stable.agones.dev`. */
export function kindName({ group, kind }: Pick<ResourceType, 'group' | 'kind'>): string {
  return group === '' ? kind : `${kind}.${group}`;
}

interface Traits {
  readonly namespaced?: boolean;
  readonly status?: boolean;
  readonly plural?: string;
  readonly schema?: Schema;
}

function builtIn(group: string, kind: string, shortNames: readonly string[], traits: Traits = {}): ResourceType {
  const singular = kind.toLowerCase();
  const { namespaced = false, status = false, plural = `${singular}s`, schema } = traits;
  const scope = { shortNames, namespaced, custom: false, status, schema };
  return { group, version: 'v1', resource: plural, singular, kind, ...scope };
}

function agones(kind: string, shortNames: readonly string[], more: Partial<ResourceType>): ResourceType {
  return { ...builtIn('agones.dev', kind, shortNames, { namespaced: true }), custom: true, ...more };
}

const AGE: PrinterColumn = { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' };

/** Columns of fleets and game server sets, copied from the CRDs of Agones. */
const SET_COLUMNS: readonly PrinterColumn[] = [
  { name: 'Scheduling', type: 'string', jsonPath: '.spec.scheduling' },
  { name: 'Desired', type: 'integer', jsonPath: '.spec.replicas' },
  { name: 'Current', type: 'integer', jsonPath: '.status.replicas' },
  { name: 'Allocated', type: 'integer', jsonPath: '.status.allocatedReplicas' },
  { name: 'Ready', type: 'integer', jsonPath: '.status.readyReplicas' },
  AGE,
];

const SET: Partial<ResourceType> = {
  status: true,
  scale: { specReplicasPath: '.spec.replicas', statusReplicasPath: '.status.replicas' },
  columns: SET_COLUMNS,
};

const RBAC = 'rbac.authorization.k8s.io';

/** Types that are always served. Others are added by CustomResourceDefinitions (custom-resources.ts). */
export const BUILT_IN: readonly ResourceType[] = [
  builtIn('', 'Namespace', ['ns'], { status: true }),
  builtIn('', 'Node', ['no'], { status: true, schema: NODE }),
  builtIn('', 'Pod', ['po'], { namespaced: true, status: true }),
  builtIn('', 'Service', ['svc'], { namespaced: true, status: true }),
  builtIn('', 'PersistentVolume', ['pv'], { status: true }),
  builtIn('', 'ConfigMap', ['cm'], { namespaced: true }),
  builtIn('', 'Event', ['ev'], { namespaced: true, schema: EVENT }),
  builtIn('apps', 'ReplicaSet', ['rs'], { namespaced: true, status: true }),
  builtIn('apps', 'StatefulSet', ['sts'], { namespaced: true, status: true }),
  builtIn('policy', 'PodDisruptionBudget', ['pdb'], { namespaced: true, status: true }),
  builtIn('coordination.k8s.io', 'Lease', [], { namespaced: true }),
  builtIn('apiextensions.k8s.io', 'CustomResourceDefinition', ['crd', 'crds'], { status: true }),
  builtIn('flowcontrol.apiserver.k8s.io', 'FlowSchema', [], { status: true }),
  builtIn('admissionregistration.k8s.io', 'MutatingWebhookConfiguration', []),
  builtIn('admissionregistration.k8s.io', 'ValidatingWebhookConfiguration', []),
  builtIn(RBAC, 'ClusterRole', []),
  builtIn(RBAC, 'ClusterRoleBinding', []),
  builtIn(RBAC, 'Role', [], { namespaced: true }),
  builtIn(RBAC, 'RoleBinding', [], { namespaced: true }),
  // Status is not a subresource in Agones's CRD (install/helm/agones/templates/crds): any write changes it.
  agones('GameServer', ['gs'], {
    columns: [
      { name: 'State', type: 'string', jsonPath: '.status.state' },
      { name: 'Address', type: 'string', jsonPath: '.status.address' },
      { name: 'Port', type: 'string', jsonPath: '.status.ports[0].port' },
      { name: 'Node', type: 'string', jsonPath: '.status.nodeName' },
      AGE,
    ],
  }),
  agones('Fleet', ['flt'], SET),
  agones('GameServerSet', ['gss'], SET),
];
