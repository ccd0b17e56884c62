// biome-ignore-all lint/suspicious/noTemplateCurlyInString: this is Compose's syntax.
import { expect, it } from 'vitest';
import { problemsOf, read, web } from '../../test/support/compose.ts';

const TOP =
  'volumes: { a:, b: }\nnetworks: { a:, b: }\nsecrets: { a:, b: }\nconfigs: { a: { content: a }, b: { content: b } }';
const later = (lines: string) => `services:\n  web:\n${lines.replace(/^/gm, '    ')}`;

it.each([
  ['user: a\ntty: true', 'user: b', 'user: b\ntty: true'],
  ['user: a', 'user:', 'user: a'],
  ['command: [a, b]\nentrypoint: [c]', 'command: [d]\nentrypoint: e', 'command: [d]\nentrypoint: [e]'],
  ['command: [a]', 'command: null', ''],
  [
    'healthcheck: { test: [CMD, a], retries: 5 }',
    'healthcheck: { test: [CMD, b] }',
    'healthcheck: { test: [CMD, b], retries: 5 }',
  ],
  ['environment: [A=1, B=2, C=$$x=y]', 'environment: { B: 3, D: 4 }', 'environment: { A: 1, B: 3, C: $$x=y, D: 4 }'],
  ['environment: { SHELL: a, NONE: b }', 'environment: [SHELL, NONE]', 'environment: { SHELL: sh }'],
  ['labels: { a.b: 1, x-c: 2 }', 'labels: [a.b=3]', 'labels: { a.b: 3, x-c: 2 }'],
  ['cap_drop: [A, B]', 'cap_drop: [B, C]', 'cap_drop: [A, B, C]'],
  ['dns: 10.0.0.1', 'dns: 10.0.0.2', 'dns: [10.0.0.1, 10.0.0.2]'],
  ['env_file: one', 'env_file: [two]', 'environment: { A: 2, B: 1 }'],
  [
    'ports: ["80:80", "81:81"]',
    'ports: [{ published: 80, target: 80 }, "82:80"]',
    'ports: ["80:80", "81:81", "82:80"]',
  ],
  ['volumes: [a:/x:ro, /y]', 'volumes: [{ type: volume, source: b, target: /x }, a:/z]', 'volumes: [b:/x, /y, a:/z]'],
  ['tmpfs: /t:size=1m', 'tmpfs: [/t:size=2m, /u]', 'tmpfs: [/t:size=2m, /u]'],
  ['secrets: [a]', 'secrets: [{ source: b, target: /run/secrets/a }]', 'secrets: [{ source: b, target: a }]'],
  ['configs: [a]', 'configs: [b, a]', 'configs: [a, b]'],
  ['networks: [a]', 'networks: { b: { aliases: [x] } }', 'networks: { a:, b: { aliases: [x] } }'],
  ['networks: { a: { aliases: [x] } }', 'networks: [a]', 'networks: { a: { aliases: [x] } }'],
  ['extra_hosts: [a=10.0.0.1]', 'extra_hosts: { a: 10.0.0.1, b: "::1" }', 'extra_hosts: ["a:10.0.0.1", "b=[::1]"]'],
  ['ulimits: { nofile: { soft: 1, hard: 2 }, core: 0 }', 'ulimits: { nofile: 9 }', 'ulimits: { core: 0, nofile: 9 }'],
  [
    'logging: { driver: a, options: { x: 1 } }',
    'logging: { options: { y: 2 } }',
    'logging: { driver: a, options: { x: 1, y: 2 } }',
  ],
  ['logging: { driver: a, options: { x: 1 } }', 'logging: { driver: b }', 'logging: { driver: b }'],
  [
    'deploy: { replicas: 2, placement: { constraints: [node.id==a] } }\nx-berth: { priority: 1 }',
    'deploy: { placement: { constraints: [node.id!=b] } }\nx-berth: { movable: true }',
    'deploy: { replicas: 2, placement: { constraints: [node.id==a, node.id!=b] } }\nx-berth: { priority: 1, movable: true }',
  ],
  ['ports: ["80:80"]\nprivileged: true', 'ports: !reset []\nprivileged: !reset', ''],
  ['environment: [A=1, B=2]', 'environment: { SHELL: !reset null, A: !reset null }', 'environment: [B=2]'],
  ['extra_hosts: [a=10.0.0.1, b=10.0.0.2]', 'extra_hosts: { a: !reset null }', 'extra_hosts: [b=10.0.0.2]'],
  [
    'ports: ["80:80"]\nlabels: { a: 1 }',
    'ports: !override ["81:80"]\nlabels: !override { b: 2 }',
    'ports: ["81:80"]\nlabels: { b: 2 }',
  ],
  ['user: a', 'user: !override null', ''],
  ['command: !reset null\nenvironment: { SHELL: !reset null }', 'tty: true', 'tty: true'],
])('merges %j and %j', (first, second, whole) => {
  const servicesOf = (texts: string[]) => read(texts, { one: 'A=1\nB=1', two: 'A=2' }, { SHELL: 'sh' }).services;
  expect(servicesOf([web(first, TOP), later(second)])).toEqual(servicesOf([web(whole, TOP)]));
});

it('adds and removes services, and takes the last name', () => {
  const { services } = read([
    'name: one\nservices: { a: { image: a }, x-b: { image: b, user: u } }',
    'name: two\nservices: { a: !reset null, x-b: { image: "${COMPOSE_PROJECT_NAME}" } }',
    'services: { c: { image: c } }',
  ]);
  expect(services).toMatchObject([
    { serviceId: 'two_x-b', template: { image: 'two', user: 'u' } },
    { serviceId: 'two_c' },
  ]);
});

it('changes no other service that has the same anchor', () => {
  const base =
    'x-env: &env { A: 1 }\nservices: { web: { image: a, environment: *env }, b: { image: b, environment: *env } }';
  const { services } = read([base, later('environment: { A: 2 }')]);
  expect(services.map(({ template }) => template.environment)).toEqual([{ A: '2' }, { A: '1' }]);
});

it('names the file and the line of each problem', () => {
  const problems = problemsOf([web('ports: [x]\nuser: a'), later('tty: 3\nports:\n  - "1:1"\n  - y\nuser: [b]')]);
  expect(problems.map((line) => line.split(': ', 2).join(' '))).toEqual([
    'c.yaml:4 services.web.ports[0]',
    '1.yaml:3 services.web.tty',
    '1.yaml:6 services.web.ports[1]',
    '1.yaml:7 services.web.user',
  ]);
});
