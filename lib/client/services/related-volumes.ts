import type { Definition } from '../../model/definition.ts';
import type { Template } from '../../model/template.ts';
import { volumeNamesOf } from '../../model/volume-copies.ts';
import { isGlobal } from '../../scheduler/placement/demand.ts';

/** The scheduler reads each of them whenever it looks at the service's first replica. */
export const MAX_RELATED_VOLUMES = 32;

type Service = Pick<Definition, 'serviceId' | 'mode' | 'movable' | 'relatedVolumes'> & { readonly template: Template };

/**
 * A service that mounts two volumes needs both on one node, so a service that mounts only one of them must start there too.
 * The scheduler places one service at a time, and may not have seen the others yet. A list that a service already has is kept.
 */
export function withRelatedVolumes<T extends Service>(services: readonly T[]): T[] {
  const groups = new Map<string, ReadonlySet<string>>();
  for (const names of services.map(pinningNamesOf)) {
    const group = new Set(names.flatMap((name) => [...(groups.get(name) ?? [name])]));
    for (const name of group) groups.set(name, group);
  }
  return services.map((service) => {
    const own = pinningNamesOf(service);
    const related = [...(groups.get(own[0] ?? '') ?? [])].filter((name) => !own.includes(name));
    return related.length > 0 ? { relatedVolumes: related.sort().slice(0, MAX_RELATED_VOLUMES), ...service } : service;
  });
}

/** The volumes that tie a service's first replica to a node. A global or `movable` service accepts an empty copy. */
function pinningNamesOf({ serviceId, template, mode, movable }: Service): string[] {
  return movable || isGlobal(mode) ? [] : volumeNamesOf(template, serviceId, 1);
}
