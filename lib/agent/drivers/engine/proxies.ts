import { homedir } from 'node:os';
import { join } from 'node:path';
import type { Problems } from '../../problems.ts';
import { readJson } from '../../state.ts';

const VARIABLES = {
  httpProxy: 'HTTP_PROXY',
  httpsProxy: 'HTTPS_PROXY',
  ftpProxy: 'FTP_PROXY',
  noProxy: 'NO_PROXY',
  allProxy: 'ALL_PROXY',
} as const;

interface ClientConfig {
  readonly proxies?: Readonly<Record<string, Partial<Record<string, string>>>>;
}

/**
 * Returns the variables that `docker create` would add from the `proxies` in the CLI's config.json, which the daemon does
 * not read. For any other CLI it returns none, because that may use another file.
 */
export function proxyVariablesOf(
  runtime: string,
  env: NodeJS.ProcessEnv = process.env,
  problems?: Problems,
): Record<string, string> {
  if (!/^(\/usr(\/local)?\/bin\/)?docker$/.test(runtime)) return {};
  let config: ClientConfig | undefined;
  try {
    config = readJson(join(env.DOCKER_CONFIG || join(homedir(), '.docker'), 'config.json'));
  } catch (error) {
    // Docker also ignores a configuration file that it cannot read.
    problems?.warnSkipped("read the proxies of Docker's configuration", error);
  }
  const proxies = config?.proxies?.[env.DOCKER_HOST || 'unix:///var/run/docker.sock'] ?? config?.proxies?.default;
  return Object.fromEntries(
    Object.entries(VARIABLES).flatMap(([key, name]) => {
      const value = proxies?.[key];
      return value ? [name, name.toLowerCase()].map((spelling) => [spelling, value]) : [];
    }),
  );
}
