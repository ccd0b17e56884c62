import { posix } from 'node:path';
import type { TemplateInput } from '../model/template.ts';
import { bytesIn, type Field, given } from './field.ts';
import { declared, type Stack } from './stack.ts';

/** The files that a task sees: volumes, binds, tmpfs, configs and secrets. */

type Mount = NonNullable<TemplateInput['mounts']>[number];

export function mountsOf(volumes: Field, tmpfs: Field, stack: Stack): Mount[] {
  const targets = new Set<string>();
  const checked = (field: Field, mount: Mount | undefined): Mount[] => {
    if (!mount) return [];
    if (!mount.target.startsWith('/')) field.refuse('the path in the container must begin with /');
    if (targets.has(mount.target)) field.refuse('something else is mounted at this path');
    targets.add(mount.target);
    return [mount];
  };
  return [
    ...volumes
      .items()
      .flatMap((field) => checked(field, field.isMap ? longMount(field, stack) : shortMount(field, stack))),
    ...tmpfs.oneOrMore().flatMap((field) => checked(field, field.as('a path, as in /tmp or /tmp:size=64m', tmpfsIn))),
  ];
}

function tmpfsIn(text: string): Mount | undefined {
  const [, target, written] = /^([^:]+)(?::size=(.+))?$/.exec(text) ?? [];
  const size = written === undefined ? undefined : bytesIn(written);
  return target && (size || !written) ? { type: 'tmpfs', target, ...given({ size }) } : undefined;
}

function shortMount(field: Field, stack: Stack): Mount | undefined {
  const [source, target, options = 'rw', ...more] = field.text()?.split(':') ?? [];
  if (source === undefined) return undefined;
  if (target === undefined) return { type: 'volume', target: source };
  if (more.length > 0 || !/^r[ow]$/.test(options)) return field.expected('SOURCE:TARGET, or SOURCE:TARGET:ro');
  const type = /^[./~]/.test(source) ? 'bind' : 'volume';
  const found = type === 'bind' ? boundPath(field, source) : declared(stack, 'volumes', field, source);
  return { type, target, readOnly: options === 'ro', ...given({ source: found }) };
}

function longMount(field: Field, stack: Stack): Mount | undefined {
  const fields = field.fields('type', 'source', 'target', 'read_only', 'tmpfs');
  const type = fields.type.required().oneOf(['volume', 'bind', 'tmpfs']);
  const target = fields.target.required().text();
  const rest = given({
    source:
      type === 'bind'
        ? boundPath(fields.source, fields.source.required().text())
        : type && declared(stack, 'volumes', fields.source),
    readOnly: fields.read_only.flag(),
    size: fields.tmpfs.fields('size').size.bytes(),
  });
  return type && target !== undefined ? { type, target, ...rest } : undefined;
}

function boundPath(field: Field, path: string | undefined): string | undefined {
  if (path === undefined) return undefined;
  if (!path.startsWith('/')) {
    return field.refuse('a relative path is one of this machine, not of the nodes: use an absolute one, or a config');
  }
  if (path.endsWith('/docker.sock')) {
    field.warn("Docker's socket gives the task its whole node, and shows neither Berth's services nor other nodes");
  }
  return path;
}

interface GrantedFile {
  /** The content of a config, or the name of a secret. */
  readonly value: string;
  readonly target: string;
  readonly mode?: number;
}

export function grantedFiles(list: Field, section: 'configs' | 'secrets', stack: Stack): GrantedFile[] {
  return list.items().flatMap((field) => {
    const long = field.isMap ? field.fields('source', 'target', 'mode') : undefined;
    const source = long?.source.required() ?? field;
    const key = source.text();
    const value = declared(stack, section, source, key);
    const target = posix.resolve(section === 'secrets' ? '/run/secrets' : '/', long?.target.text() ?? key ?? '');
    const mode = long?.mode.fileMode();
    return value === undefined ? [] : [{ value, target, ...given({ mode }) }];
  });
}
