// biome-ignore-all lint/suspicious/noTemplateCurlyInString: this is Compose's syntax.
import { expect, it } from 'vitest';
import { problemsOf, read, templateOf, web } from '../../test/support/compose.ts';

it('reads how a task is stopped', () => {
  const template = templateOf(web('stop_signal: SIGINT\nstop_grace_period: 1m30s'));
  expect(template).toMatchObject({ stopSignal: 'SIGINT', stopGraceSeconds: 90 });
});

it('reads the section deploy in the units of Berth', () => {
  const deploy = `x-berth: { priority: 80, movable: true, progress_deadline: 2m }
restart: "no"
deploy:
  replicas: "\${N:-3}"
  placement:
    constraints: [node.labels.zone != a, node.role==worker]
    preferences: [spread: node.labels.rack]
    max_replicas_per_node: 2
  resources:
    limits: { cpus: 1.5, memory: 1.5G, pids: 50 }
    reservations:
      cpus: "0.07"
      memory: 1000k
      generic_resources: [discrete_resource_spec: { kind: fpga, value: 2 }]
      devices: [{ capabilities: [gpu], count: 1, driver: nvidia }]
  restart_policy: { condition: on-failure, delay: 500ms, max_attempts: 3, window: 1m30s }
  update_config: { parallelism: 0, order: start-first, failure_action: rollback, max_failure_ratio: .5 }`;
  expect(read(web(deploy)).services).toMatchObject([
    {
      serviceId: 'myshop_web',
      stack: 'myshop',
      replicas: 3,
      constraints: [
        { key: 'zone', is: '!=', value: 'a' },
        { key: 'node.role', is: '==', value: 'worker' },
      ],
      spread: ['rack'],
      maxReplicasPerNode: 2,
      restart: { condition: 'on-failure', delaySeconds: 0.5, maxAttempts: 3, windowSeconds: 90 },
      update: {
        parallelism: 0,
        order: 'start-first',
        failureAction: 'rollback',
        maxFailureRatio: 0.5,
        monitorSeconds: 5,
      },
      priority: 80,
      movable: true,
      progressDeadlineSeconds: 120,
      template: {
        limits: { cpu: 1_500, memory: 1_536, pids: 50 },
        reservations: { cpu: 70, memory: 1, fpga: 2, gpu: 1 },
      },
    },
  ]);
});

it('reads short and long forms alike', () => {
  const top = 'volumes: { data: }\nnetworks: { back: }\nsecrets: { key: { external: true } }';
  const short = `command: serve --name "a b" 'c"d' e\\ f ""
environment: [A=1.10, B=x=y]
ports: ["[::1]:53-54:5353-5354/udp", 2222:22]
volumes: [data:/data, /etc/ssl:/ssl:ro]
tmpfs: /tmp:size=1m
networks: [back]
secrets: [key]
healthcheck: { test: curl -f localhost }`;
  const long = `command: [serve, --name, a b, c"d, e f, ""]
environment: { B: x=y, A: 1.10 }
ports:
  - { host_ip: "::1", published: 53, target: 5353, protocol: udp }
  - { host_ip: "::1", published: "54", target: 5354, protocol: udp }
  - { published: 2222, target: 22, mode: host }
volumes:
  - { type: volume, source: data, target: /data }
  - { type: bind, source: /etc/ssl, target: /ssl, read_only: true }
  - { type: tmpfs, target: /tmp, tmpfs: { size: 1048576 } }
networks: { back: }
secrets: [{ source: key, target: key }]
healthcheck: { test: [CMD-SHELL, curl -f localhost] }`;
  expect(templateOf(web(short, top))).toEqual(templateOf(web(long, top)));
  expect(templateOf(web(short, top))).toMatchObject({
    environment: { A: '1.10', B: 'x=y' },
    mounts: [{ source: 'myshop_data' }, { type: 'bind', readOnly: true }, { size: 1_048_576 }],
    networks: [{ name: 'myshop_back', aliases: ['web'] }],
    secrets: [{ name: 'key', target: '/run/secrets/key' }],
    healthcheck: { command: ['/bin/sh', '-c', 'curl -f localhost'] },
  });
});

it('lets a field of its own win over a merged one, wherever it stands', () => {
  const text = 'x-base: &base { image: base, user: app }\nservices:\n  web:\n    image: own\n    <<: *base';
  expect(templateOf(text)).toMatchObject({ image: 'own', user: 'app' });
});

it.each([
  ['$SET ${SET}x $$SET 5$', 'a ax $SET 5$'],
  ['${EMPTY:-d} ${EMPTY-d} ${NONE-d}', 'd  d'],
  ['${SET:+y} ${EMPTY:+y} ${EMPTY+y} ${NONE+y}', 'y  y '],
  ['${NONE:-${EMPTY:-$SET}} ${SET:-${NONE:?unused}}', 'a a'],
  ['${NONE:-{{.Task.Slot}}}', '{{.Task.Slot}}'],
  ['$FILE $BOTH $DOLLAR', 'file shell $SET'],
])('fills in %s', (written, value) => {
  const env = { SET: 'a', EMPTY: '', BOTH: 'shell', DOLLAR: '$SET' };
  const { services, warnings } = read(web(`environment: ['V=${written}']`), { '.env': 'FILE=file\nBOTH=file' }, env);
  expect([services[0]?.template.environment.V, warnings]).toEqual([value, []]);
});

it('reads env files by the rules of Compose, the later over the earlier', () => {
  const files = {
    a: `\uFEFF# note\r\nexport A = 1 # one\r\nB=x#y\r\nC='$A\\n'\r\nD="$A\\t\\"\\$A" # d\r\nE="two\r\nlines"\r\nSHELL\r\nNONE\r\nF=\r\nG=a\r\nH=a`,
    b: 'G="$A" \nH=b',
  };
  const lines = 'env_file: [a, { path: b, format: raw }, { path: c, required: false }]\nenvironment: { H: own, I: }';
  expect(templateOf(web(lines), files, { SHELL: 'sh', I: 'i' })?.environment).toEqual({
    ...{ A: '1', B: 'x#y', C: '$A\\n', D: '1\t"$A', E: 'two\nlines', SHELL: 'sh' },
    ...{ F: '', G: '"$A" ', H: 'own', I: 'i' },
  });
});

it("copies a config into the template, and never a secret's value", () => {
  const top = 'configs: { c: { file: c.conf } }\nsecrets: { s: { file: s.txt }, t: { environment: T } }';
  const lines = 'configs: [{ source: c, target: /etc/c, mode: 0440 }]\nsecrets: [s, t]';
  const file = read(web(lines, top), { 'c.conf': 'a $b', 's.txt': 'hunter2' }, { T: 'hunter2' });
  expect(file.services[0]?.template.configs).toEqual([{ target: '/etc/c', content: 'a $b', mode: 0o440 }]);
  expect(file.warnings).toHaveLength(2);
  expect(JSON.stringify(file)).not.toContain('hunter2');
});

it('reports only the variable if an image needs one that is not set', () => {
  const problems = problemsOf('services: { web: { image: "web:${TAG:?}" } }');
  expect(problems).toEqual([expect.stringContaining('the variable TAG is required')]);
});

it('lists every problem with its line', () => {
  const lines = `privileged: true
ports: [80, "8000-8010:80"]
volumes: [./src:/src, other:/x]
user: \${WHO:?name a user}
env_file: [bad, missing]
command: a && b
deploy:
  replicas: 20000
  update_config: { delay: 10 }
  placement: { constraints: [zone=a] }`;
  const top = 'volumes: { v: { driver: rexray } }\nconfigs: { c: { external: true } }\ninclude: [x]';
  const problems = problemsOf(web(lines, top), { bad: 'A="1\n2"\nhunter2 is it' });
  expect(
    problems.map((line) =>
      line
        .split(': ', 2)
        .join(' ')
        .replace(/c.yaml:|services.web./g, ''),
    ),
  ).toEqual([
    ...['4 privileged', '5 ports[1]', '6 volumes[0]', '6 volumes[1]', '7 user', '8 env_file[0]'],
    ...['8 env_file[1]', '9 command', '11 deploy.replicas', '12 deploy.update_config.delay'],
    ...['13 deploy.placement.constraints[0]', '14 volumes.v.driver', '15 configs.c.external', '16 include'],
  ]);
  expect(problems[5]).toMatch(/line 3 of that file: expected NAME=value, or a comment that begins with #$/);
});

it.each([
  [web('ports: ["80:80"]\ndeploy:\n  mode: global\n  update_config:\n    order: start-first'), ':8: .*use stop-first'],
  [web('ports: ["80:80", "127.0.0.1:80:81"]'), ':4: .*published twice'],
  [web('x-berth: { driver: process }\ncommand: a'), ':3: .*needs a container'],
  ['services: { a: { x-berth: { driver: process }, command: a, healthcheck: { retries: 1 } } }', 'has no `test`'],
  [web('hostname: ${a/b/c}'), ':4: .*a variable is written'],
  [web('environment: { __proto__: x }'), ':4: .*cannot be used'],
  ['services:\n  web:\n    build: .', ':2: .*needs an image'],
  ['web:\n  image: a', 'expected 1 to 500 services'],
  ['- a', 'expected names with values'],
])('refuses %j', (text, message) => {
  expect(problemsOf(text).join('\n')).toMatch(new RegExp(message));
});

it('stops at variables that double again and again', () => {
  const doubling = `A=aaaaaaaa\n${'A=$A$A\n'.repeat(60)}`;
  expect(problemsOf(web(''), { '.env': doubling })[0]).toContain('too much text');
});

it('warns of what works otherwise than in Swarm', () => {
  const lines = `depends_on: [db]
ports: ["80:80"]
environment: { URL: "postgres://u@db/x", MODE: $NONE }
volumes: [/var/run/docker.sock:/s]`;
  const { warnings } = read(web(lines, '  db: { image: db }\nnetworks: { n: { driver: overlay } }'));
  expect(warnings).toEqual(
    [
      ':4: .*must wait for what it needs',
      ':5: .*routing mesh',
      ':6: .*NONE is not set',
      ':7: .*socket',
      ':9: .*overlay',
    ].map((pattern) => expect.stringMatching(pattern)),
  );
});

it.each([
  ['services: { web: { image: "web:1\\n" } }', 'web.image: expected the name of an image'],
  ['services: { web: { image: --privileged } }', 'web.image: expected the name of an image'],
  [web('environment: { "A=B": c }'), 'web.environment: the name of a variable'],
  [web('x-berth: { role: shop-web }'), 'x-berth.role: expected the ARN of a role'],
  [
    web('x-berth: { role: "arn:aws:iam::123456789012:role/web" }\nenvironment: [AWS_PROFILE=dev]'),
    "with AWS_PROFILE, the AWS SDKs would not use the service's role",
  ],
  [web('stop_signal: SIGTREM'), 'expected a signal'],
  [web('deploy: { placement: { constraints: ["node.id == a\\e[2J"] } }'), 'constraints[0]: expected'],
  [web('deploy: { update_config: { max_failure_ratio: 20 } }'), 'expected a number from 0 to 1'],
])('refuses what would fail only on a node: %j', (text, problem) => {
  expect(problemsOf(text)).toEqual([expect.stringContaining(problem)]);
});

it.each([
  ['node.role == manager', 1],
  ['node.role != worker', 1],
  ['node.role == worker', 0],
  ['node.role != manager', 0],
  ['node.labels.role == manager', 0],
])('warns of the constraint %s, which needs a manager, %i times', (constraint, times) => {
  const { warnings } = read(web(`deploy: { placement: { constraints: [${constraint}] } }`));
  expect(warnings).toEqual(Array(times).fill(expect.stringMatching(/:4: .*no managers/)));
});

it('does not repeat a wrong value of the environment, which may be a secret', () => {
  const problems = problemsOf(web(`environment: { KEY: hunter2${'x'.repeat(200_000)} }`));
  expect(problems).toEqual([expect.stringMatching(/environment.*expected/)]);
  expect(problems[0]).not.toContain('hunter2');
});
