import * as z from 'zod/mini';
import type { KubernetesApi } from '../../kubernetes/api.ts';
import type { AppliedObject } from '../../node-scaler/dry-run.ts';

/** The fields of a spec that `berth scaler override` and `pause` write. */
const BY_COMMANDS = ['overrides', 'paused'];
const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';
const PATH = ['apis', 'stable.agones.dev', 'v1alpha1', 'gameservernodes'];

type Spec = Readonly<Record<string, unknown>>;

interface LiveObject {
  readonly metadata: { readonly name: string; readonly annotations?: Readonly<Record<string, string>> };
  readonly spec?: Spec;
}

/** An object of a file, whose spec has gained the fields `kept` from the object in the cluster. */
export type WithKept<T> = T & {
  readonly kept?: readonly string[];
  /** The names of the overrides in the cluster that have not ended, and that the file would remove. */
  readonly removedOverrides?: readonly string[];
};

/**
 * Adds to the objects of a file the overrides and the pause that `kubectl apply` would leave in the cluster. It leaves
 * a field that neither this file nor the last applied one has.
 */
export async function withKeptFields<T extends AppliedObject>(
  api: KubernetesApi,
  objects: readonly T[],
  now: number,
): Promise<WithKept<T>[]> {
  const { items = [] } = (await api.request({ method: 'GET', path: PATH })) as { items?: readonly LiveObject[] };
  return objects.map((object) => {
    const live = items.find(({ metadata }) => metadata.name === object.name);
    const { spec } = object;
    if (live === undefined || typeof spec !== 'object' || spec === null) return object;
    const applied = { ...lastAppliedTo(live), ...spec };
    const kept = BY_COMMANDS.filter((field) => hasEffect(live.spec?.[field]) && !(field in applied));
    const fields = Object.fromEntries(kept.map((field) => [field, live.spec?.[field]]));
    const after: Spec = { ...spec, ...fields };
    const removedOverrides = overridesOf(live.spec)
      .filter(({ name, end }) => Date.parse(end) > now && !overridesOf(after).some((one) => one.name === name))
      .map(({ name }) => name);
    return { ...object, spec: after, kept, removedOverrides };
  });
}

const overridesSchema = z.array(z.object({ name: z.string(), end: z.string() }));

function overridesOf(spec: Spec | undefined): z.output<typeof overridesSchema> {
  return overridesSchema.safeParse(spec?.overrides).data ?? [];
}

function hasEffect(value: unknown): boolean {
  return Array.isArray(value) ? value.length > 0 : Boolean(value);
}

function lastAppliedTo({ metadata }: LiveObject): Spec | undefined {
  try {
    return (JSON.parse(metadata.annotations?.[LAST_APPLIED] ?? '{}') as LiveObject).spec;
  } catch {
    return undefined;
  }
}
