import { expect, it } from 'vitest';
import { read, web } from '../../test/support/compose.ts';

/** `web` is the proxy. */
function warningsOf(config: string, proxy = '', api = 'restart: always'): string[] {
  const rest = `  api: { image: api, healthcheck: { test: x }, ports: [{ target: 80, published: 80, mode: host }], ${api} }\nconfigs: { site: { file: site } }`;
  const file = read(web(`restart: always\nconfigs: [site]\nenvironment: { TO: api }\n${proxy}`, rest), {
    site: config,
  });
  return [...file.warnings, ...file.defaultWarnings].filter((line) => !line.includes('cannot reach web'));
}
const RESTART = 'depends_on: { api: { condition: service_healthy, restart: true } }';

it.each([
  'proxy_pass http://api;',
  'fastcgi_pass myshop_api:80;',
  `proxy_pass http://\${TO}/;`,
  'upstream pool { server tasks.api max_fails=3; } proxy_pass http://pool$request_uri;',
])('advises a restart for %s, which ends the warning', (config) => {
  expect(warningsOf(config)).toEqual([expect.stringContaining(`add \`${RESTART}\` to web`)]);
  expect(warningsOf(config, RESTART)).toEqual([]);
});

it.each([
  'set $to api; proxy_pass http://$to:80;',
  'proxy_pass http://api$uri;',
  'nameserver docker 127.0.0.11:53\nserver-template s 3 api:80 resolvers docker',
  'upstream a { server api resolve; } proxy_pass http://a;',
])('says what DNS lacks for %s, in lines that end the warning', (config) => {
  const [, dns, global] = /Give api `(.*?)` and `(.*?)`/.exec(warningsOf(config, RESTART).join()) ?? [];
  expect(warningsOf(config, '', global)).toHaveLength(1);
  expect(warningsOf(config, '', `${dns}, ${global}`)).toEqual([]);
});

it.each([
  '# proxy_pass http://api;',
  'proxy_pass http://api.example.com;',
  'upstream api { server 10.0.0.1; } proxy_pass http://api;',
])('is silent about %s', (config) => expect(warningsOf(config)).toEqual([]));

it('reads a configuration that a command writes', () => {
  expect(warningsOf('', `command: [sh, -c, "echo 'proxy_pass http://api;' > f"]`)).toEqual([
    expect.stringContaining(RESTART),
  ]);
});

it.each(['api.myshop_default', 'myshop-api-1', 'myshop_api_1'])('advises the plain name for %s', (host) => {
  expect(warningsOf(`proxy_pass http://${host};`)).toEqual([expect.stringContaining('write only api')]);
});

it.each([
  ['example/shop-nginx:1', false, 1],
  ['example/shop-nginx:1', true, 0],
  ['nginx/nginx-prometheus-exporter', false, 0],
  ['example/worker', false, 0],
])('advises a restart for %s without a config, with restart: %s, %i times', (image, restart, times) => {
  const front = `  front: { image: "${image}", restart: always, depends_on: { web: { restart: ${restart} } } }`;
  const { defaultWarnings } = read(web('restart: always', front));
  expect(defaultWarnings.filter((one) => one.includes('restart: true } }` to front'))).toHaveLength(times);
});

it.each([
  ['deploy: { restart_policy: { condition: none } }', 'service_started', 0],
  ['restart: "no"', 'service_started', 0],
  ['restart: "no"\nhealthcheck: { test: x }', 'service_healthy', 1],
  ['restart: on-failure', 'service_started', 1],
])('advises a restart for a dependency with %s and %s %i times', (server, condition, times) => {
  const front = `  front: { image: nginx, restart: always, depends_on: { web: { condition: ${condition} } } }`;
  const { defaultWarnings } = read(web(server, front));
  expect(defaultWarnings.filter((one) => one.includes('restart: true } }` to front'))).toHaveLength(times);
});
