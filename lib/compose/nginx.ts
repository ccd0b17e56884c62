import type { Template } from '../model/template.ts';

/** Finds the hosts to which a configuration of nginx passes requests. It only serves warnings, and so may miss some. */

export interface NginxTarget {
  readonly key: 'configs' | 'command' | 'entrypoint';
  readonly host: string;
  /** True if nginx asks its `resolver`. Otherwise it looks the name up once, when it starts. */
  readonly asksDns: boolean;
}

const PASS = /\b(?:proxy|fastcgi|uwsgi|scgi|grpc|memcached)_pass\s+["']?([^\s;"']+)/g;
const UPSTREAM = /\bupstream\s+([\w.-]+)\s*\{([^{}]*)/g;
const SERVER = /\bserver\s+([^\s;]+)([^;]*)/g;
const SET = /\bset\s+\$(\w+)\s+["']?([^\s;"']+)/g;
const VARIABLE = /\$(?:\{(\w+)\}|(\w+))/g;
const LONGEST_ADDRESS = 300;

export function nginxTargetsOf({ configs, command = [], entrypoint = [], environment }: Template): NginxTarget[] {
  const texts = { configs: configs.map(({ content }) => content), command, entrypoint };
  // The image of nginx fills variables of the environment into its templates.
  const variables = new Map(Object.entries(environment));
  return (['configs', 'command', 'entrypoint'] as const).flatMap((key) => {
    const text = texts[key]
      .join('\n')
      .replace(/(^|\s)#.*/g, '')
      .replaceAll('\\$', '$');
    return text.includes('_pass') ? targetsIn(fillIn(text, variables)).map((target) => ({ key, ...target })) : [];
  });
}

function fillIn(text: string, values: ReadonlyMap<string, string>): string {
  return text.replace(
    VARIABLE,
    (whole, braced, bare) => values.get(braced ?? bare)?.slice(0, LONGEST_ADDRESS) ?? whole,
  );
}

function targetsIn(text: string): Omit<NginxTarget, 'key'>[] {
  const pairsOf = (pattern: RegExp) =>
    new Map([...text.matchAll(pattern)].map(([, name = '', value = '']) => [name, value]));
  const [upstreams, variables] = [pairsOf(UPSTREAM), pairsOf(SET)];
  const servers = [...[...upstreams.values()].join(';').matchAll(SERVER)].map(([, address = '', options = '']) => ({
    host: hostOf(address),
    asksDns: /\bresolve\b/.test(options),
  }));
  const direct = [...text.matchAll(PASS)].map(([, address = '']) => ({
    host: hostOf(fillIn(address, variables)),
    asksDns: address.includes('$'),
  }));
  return [...servers, ...direct.filter(({ host }) => !upstreams.has(host))];
}

function hostOf(address: string): string {
  return /^(?:\w+:\/\/)?([\w.-]*)/.exec(address)?.[1] ?? '';
}
