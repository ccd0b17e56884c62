import type { Field } from './field.ts';
import { hostsOf } from './host-settings.ts';
import { grantTarget } from './mounts.ts';

/** Merges Compose files by the rules of the Compose specification. Every value keeps its own file and line. */

/** The later value replaces the earlier one, even if it is null. */
const REPLACED = /^services\.\*\.(command|entrypoint|healthcheck\.test|(ulimits|environment|labels)\..*)$/s;
/** These may be written as a list or with names. */
const NAMED = /^(services\.\*\.(environment|labels|networks|depends_on|extra_hosts))$/;
/** One value may stand for a list of one. */
const ONE_OR_MORE = /^services\.\*\.(dns|dns_search|env_file|tmpfs)$/;

export function merged(earlier: Field, later: Field, section = ''): Field {
  if (later.isOverride || !earlier.isThere || REPLACED.test(section)) return later;
  if (!later.isThere) return earlier;
  if (NAMED.test(section)) return mergedMaps(asMap(earlier, section), asMap(later, section), section);
  if (section === 'services.*.logging' && haveOtherDrivers(earlier, later)) return later;
  if (earlier.isMap && later.isMap) return mergedMaps(earlier, later, section);
  const areLists = ONE_OR_MORE.test(section) || (Array.isArray(earlier.value) && Array.isArray(later.value));
  return areLists ? mergedLists(earlier, later, section) : later;
}

function mergedMaps(earlier: Field, later: Field, section: string): Field {
  const parts = new Map(earlier.entries());
  const areChosen = section !== '' && !section.includes('.');
  for (const name of later.resetNames()) parts.delete(name);
  for (const [name, field] of later.entries()) {
    const before = parts.get(name);
    // An extension may be anything, and only Berth's own is read.
    const isOpaque = !areChosen && name.startsWith('x-') && name !== 'x-berth';
    const inner = section === '' ? name : `${section}.${areChosen ? '*' : name}`;
    parts.set(name, before && !isOpaque ? merged(before, field, inner) : field);
  }
  return earlier.withEntries(parts);
}

/** A later entry is appended, unless it takes the place of an earlier one with the same identity. */
function mergedLists(earlier: Field, later: Field, section: string): Field {
  const items = earlier.oneOrMore();
  const places = new Map(items.map((item, at) => [identityOf(item, section), at]));
  for (const item of later.oneOrMore()) {
    const identity = identityOf(item, section);
    items[places.get(identity) ?? items.length] = item;
    places.delete(identity);
  }
  return later.withItems(items);
}

function identityOf(item: Field, section: string): unknown {
  const key = section.replace('services.*.', '');
  if (key === 'secrets' || key === 'configs') return grantTarget(item, key);
  if (key === 'volumes') return item.isMap ? item.at('target').text() : item.text()?.split(':', 2).at(-1);
  if (key === 'tmpfs') return item.text()?.split(':', 1)[0];
  // Ports can be written in too many ways, so `portsOf` drops the repeated ones.
  return item.value;
}

function haveOtherDrivers(...loggings: readonly Field[]): boolean {
  const [one, other] = loggings.map((logging) => logging.at('driver').unlessEmpty().text());
  return one !== undefined && other !== undefined && one !== other;
}

function asMap(field: Field, section: string): Field {
  if (section.endsWith('extra_hosts')) {
    const addresses = new Map<string, Field[]>();
    for (const { host, address, place } of hostsOf(field)) {
      if (!addresses.has(host)) addresses.set(host, []);
      addresses.get(host)?.push(place.withText(address));
    }
    return field.withEntries(new Map([...addresses].map(([host, own]) => [host, field.withItems(own)])));
  }
  if (!Array.isArray(field.value)) return field;
  const entries = field.items().flatMap((item): [string, Field][] => {
    const [name, ...value] = item.text()?.split('=') ?? [];
    return name === undefined ? [] : [[name, item.withText(value.length > 0 ? value.join('=') : undefined)]];
  });
  return field.withEntries(new Map(entries));
}
