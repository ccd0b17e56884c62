import { schemaText } from '../schemas/schemas.ts';
import { code, page, plain, type Row, table } from './markdown.ts';

/** The parts of a JSON Schema that the page shows. */
interface Setting {
  readonly type?: string;
  readonly description?: string;
  readonly default?: unknown;
  readonly enum?: readonly string[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly maxItems?: number;
  readonly items?: Setting;
  readonly anyOf?: readonly Setting[];
  readonly const?: string;
  readonly properties?: Readonly<Record<string, Setting>>;
  readonly required?: readonly string[];
}

const number = (value: number): string => value.toLocaleString('en-US');

function valuesOf({
  type = 'any',
  enum: choices,
  anyOf,
  const: only,
  items,
  maxItems,
  minimum,
  maximum,
}: Setting): string {
  if (anyOf) return anyOf.map(valuesOf).join(', or ');
  if (only && type === 'string') return code(only);
  if (choices) return choices.map(code).join(', ');
  if (items) return `list${maxItems === undefined ? '' : ` of at most ${maxItems}`}: ${valuesOf(items)}`;
  if (maximum === undefined) return type;
  return minimum === undefined ? `at most ${number(maximum)}` : `${number(minimum)} to ${number(maximum)}`;
}

/** A row for each setting of an object, each followed by the settings inside it. */
export function settingRows({ properties = {}, required = [] }: Setting, path = ''): Row[] {
  return Object.entries(properties).flatMap(([name, setting]) => {
    const { description = '', items } = setting;
    const inner = settingRows(items ?? setting, `${path}${name}${items ? '[]' : ''}.`);
    if (description === '' && setting.properties) return inner;
    const isUntold = setting.default !== undefined && !setting.properties && !/\bDefault\b/.test(description);
    const meaning = [
      plain(description),
      isUntold ? `Default: ${code(JSON.stringify(setting.default))}.` : '',
      required.includes(name) ? 'Required.' : '',
    ];
    return [[code(`${path}${name}`), valuesOf(setting), meaning.filter(Boolean).join(' ')], ...inner];
  });
}

export function settingsPage(): string {
  return page('Settings', [
    'The fields of a GameServerNode are in [Reference: node groups](node-groups.md).',
    '## A deployment',
    'These are the props of [the construct](deployment.md#the-construct), or in a checkout the fields of `berth.json` ([schema](../schemas/deployment.schema.json)).',
    table(['setting', 'values', 'meaning'], settingRows(JSON.parse(schemaText('deployment')))),
    '## A pool',
    'The options of [`berth pool set`](commands.md#berth-pool-set) are the settings of a pool. `registerPool` takes them under the names of [the schema](../schemas/pool.schema.json). If you pass `settings`, they replace those of an existing pool. Without `settings`, the pool keeps what it has.',
  ]);
}
