import { isJob } from '../model/definition.ts';
import type { Dependency } from '../model/dependency.ts';
import type { NamedService } from './dependencies.ts';
import type { Findings } from './findings.ts';
import { nginxTargetsOf } from './nginx.ts';
import { isAlwaysBeside, servicesByHost } from './siblings.ts';

/** Warns where a proxy names another service in a way that fails after a release, or outside of `berth up --dev`. */
export function warnOfProxies(
  services: readonly NamedService[],
  dependencies: readonly Dependency[],
  findings: Findings,
): void {
  const byHost = servicesByHost(services);
  for (const proxy of services) {
    const followed = dependencies.filter(
      ({ serviceId, restarts }) => restarts && serviceId === proxy.service.serviceId,
    );
    const ofNginx = nginxTargetsOf(proxy.service.template);
    if (ofNginx.length === 0) warnOfDnsClient(proxy, byHost, findings);
    if (ofNginx.length === 0) warnOfUnseenConfig(proxy, services, dependencies, findings);
    warnOfDockerNames(proxy, byHost, findings);
    for (const { key, host, asksDns } of ofNginx) {
      const server = byHost.get(host);
      if (!server || server === proxy || findings.hasMore) continue;
      const isRestarted = followed.some(({ on }) => on === server.service.serviceId);
      const problem = asksDns ? dnsProblemOf(proxy, server) : !isRestarted && staleProblemOf(proxy, server);
      if (problem) proxy.field.at(key).note(findings, problem);
    }
  }
}

/** The configuration may be in the image or in a mount. Then only `depends_on` tells what is behind nginx. */
function warnOfUnseenConfig(
  proxy: NamedService,
  services: readonly NamedService[],
  dependencies: readonly Dependency[],
  findings: Findings,
): void {
  const { serviceId, template } = proxy.service;
  const names = `${proxy.name} ${template.image?.split('/').at(-1)}`;
  if (!/nginx|openresty/.test(names) || names.includes('exporter') || isJob(proxy.service.mode)) return;
  for (const { on, restarts, until } of dependencies.filter((one) => one.serviceId === serviceId)) {
    const server = services.find(({ service }) => service.serviceId === on);
    if (!server || restarts || runsOnce(server, until) || server.service.template.dnsAliases) continue;
    proxy.field
      .at('depends_on')
      .note(findings, `if it passes requests to ${server.name}: ${staleProblemOf(proxy, server)}`);
  }
}

/** A service that is never restarted is taken for a step that ends, such as a migration, unless its health is awaited. */
function runsOnce({ service: { mode, restart } }: NamedService, until: Dependency['until']): boolean {
  return until === 'complete' || isJob(mode) || (restart.condition === 'none' && until !== 'healthy');
}

/** Under Compose, `SERVICE.NETWORK` and the names of containers also resolve. */
function warnOfDockerNames(client: NamedService, byHost: ReadonlyMap<string, NamedService>, findings: Findings): void {
  const {
    stack,
    template: { configs, environment, command = [], networks },
  } = client.service;
  const texts = { configs: configs.map(({ content }) => content), environment: Object.values(environment), command };
  for (const [key, lines] of Object.entries(texts)) {
    for (const word of new Set(lines.join('\n').match(/[\w.-]+/g))) {
      const network = networks.find(({ name }) => word.endsWith(`.${name}`));
      const ofContainer = stack && word.startsWith(stack) && /^[-_](.+)[-_]\d$/.exec(word.slice(stack.length))?.[1];
      const server = byHost.get(network ? word.slice(0, -network.name.length - 1) : ofContainer || '');
      if (!server || byHost.has(word)) continue;
      const how = network
        ? 'with the name of its network, which may not resolve'
        : 'by the name of its container, which does not resolve';
      client.field.at(key).note(findings, `seems to call ${server.name} ${how}: write only ${server.name}`);
    }
  }
}

/** Other proxies, such as HAProxy, also pass the hosts file by if their config names Docker's DNS server. */
function warnOfDnsClient(client: NamedService, byHost: ReadonlyMap<string, NamedService>, findings: Findings): void {
  const text = client.service.template.configs.map(({ content }) => content).join('\n');
  if (!/\b127\.0\.0\.11\b/.test(text)) return;
  for (const word of new Set(text.match(/[\w.-]+/g))) {
    const server = byHost.get(word);
    const gap = server && server !== client && dnsGapOf(client, server);
    if (gap) client.field.at('configs').note(findings, `seems to ask 127.0.0.11 for ${server.name}, but ${gap}`);
  }
}

function restartAdvice(proxy: NamedService, { name, service: { template } }: NamedService): string {
  const condition = (template.healthcheck ?? template.imageHealthcheck) ? 'service_healthy' : 'service_started';
  return `add \`depends_on: { ${name}: { condition: ${condition}, restart: true } }\` to ${proxy.name}`;
}

function staleProblemOf(proxy: NamedService, server: NamedService): string {
  return `nginx looks up ${server.name} only when it starts, so its requests fail after the next release of ${server.name}. To restart it with each release, ${restartAdvice(proxy, server)}`;
}

function dnsProblemOf(proxy: NamedService, server: NamedService): string | undefined {
  const gap = dnsGapOf(proxy, server);
  return (
    gap &&
    `nginx asks its resolver for ${server.name}, but ${gap}. Or name it without a variable or \`resolve\`, and ${restartAdvice(proxy, server)}`
  );
}

function dnsGapOf(proxy: NamedService, server: NamedService): string | undefined {
  const { template, imageDefaults } = server.service;
  // The image may have a health check of which the file says nothing.
  const isInDns = template.dnsAliases || template.resolveBeforeHealthy || imageDefaults?.healthcheck === false;
  const global = '`deploy: { mode: global }`, which runs a task with its own volumes on every node';
  const gaps = [
    ...(isInDns ? [] : [['tasks with a health check', '`x-berth: { dns_aliases: true }`']]),
    ...(isAlwaysBeside(server.service, proxy.service) ? [] : [['tasks on other nodes', global]]),
  ];
  if (gaps.length === 0) return undefined;
  const [missing, lines] = [0, 1].map((part) => gaps.map((gap) => gap[part]).join(' and '));
  return `Docker's DNS lacks ${missing}. Give ${server.name} ${lines}`;
}
