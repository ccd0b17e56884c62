import type { Template } from '../model/template.ts';

/** Finds the hosts that a service names in its variables, its command and its configs. */

/** The last word of a setting whose value is a host, such as `DB_HOST=`, `--server ` or `proxy_pass `. */
const SETTING =
  /(host(name)?|server|addr(ess)?|url|uri|endpoint|broker|upstream|proxy|(proxy|cgi|wsgi|grpc)_pass)(e?s)?(_?\d+)?/;
const BEFORE_HOST = new RegExp(`(//|@|${SETTING.source}["']?[\\s=:]+["']?|\\s-h\\s*)$`, 'i');
/** How many characters before a name are compared with `BEFORE_HOST`. */
const LOOK_BACK = 40;

export interface NamedHost<T> {
  readonly server: T;
  readonly port: number | undefined;
}

/**
 * A name alone proves nothing: `POSTGRES_DB=app` calls nobody, and neither does the user in `//app:secret@rds`. A port is proof
 * enough only outside configs, because a monitor lists all services with theirs.
 */
export function hostsNamedIn<T>(template: Template, byHost: ReadonlyMap<string, T>): NamedHost<T>[] {
  const { environment, entrypoint = [], command = [], configs } = template;
  const own = [...Object.entries(environment).map((pair) => pair.join('=')), ...entrypoint, ...command].join('\n');
  const find = (written: string, isPortEnough: boolean): NamedHost<T>[] => {
    const text = written.replace(/\/\/[^\s/@]{1,500}@/g, '@');
    return [...text.matchAll(/([\w.-]+)(?::(\d{2,5})(?![\w.]))?/g)].flatMap(({ 1: word = '', 2: port, index }) => {
      const server = byHost.get(word);
      if (server === undefined) return [];
      const isHost = (port && isPortEnough) || BEFORE_HOST.test(text.slice(Math.max(0, index - LOOK_BACK), index));
      return isHost ? { server, port: port ? Number(port) : undefined } : [];
    });
  };
  return [...find(own, true), ...configs.flatMap(({ content }) => find(content, false))];
}
