import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { serviceNameSchema } from '../../../model/service-names.ts';
import { templateSchema } from '../../../model/template.ts';
import { outputOf } from './connection.ts';
import { imageDefaultsOf } from './create-body.ts';
import { createHostsFile, writeHostLines } from './hosts-file.ts';
import { hostLinesOf, type Peer } from './names.ts';
import { proxyVariablesOf } from './proxies.ts';
import { listedTagOf, pulledDigestOf, withDigest } from './references.ts';

function newDir(): string {
  const dir = mkdtempSync(join(tmpdir(), 'berth-agent-test-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return dir;
}

const peer = (address: string, rest: Partial<Peer> = {}, network = 'back'): Peer => ({
  ...{ name: address, hostname: '', isServing: true, isInDns: false, ...rest },
  networks: [{ name: network, aliases: ['api'], addresses: [address] }],
});
const client: Peer = { ...peer('client'), networks: [{ name: 'back', aliases: [], addresses: [] }] };

it.each<[string, Peer[], string[]]>([
  ['only tasks that serve', [peer('1'), peer('2', { isServing: false })], ['1\tapi']],
  ['no task of another network', [peer('1', {}, 'front')], []],
  ['nothing that DNS gets right', [peer('1', { isInDns: true }), peer('2', { isServing: false })], []],
  [
    'the others while DNS knows a starting task by its hostname',
    [peer('1', { isInDns: true }), peer('2', { isServing: false, hostname: 'api' })],
    ['1\tapi'],
  ],
  [
    'the others while DNS has one that stops',
    [peer('1', { isInDns: true }), peer('2', { isInDns: true, isServing: false })],
    ['1\tapi'],
  ],
])('a hosts file lists %s', (_what, peers, lines) => {
  expect(hostLinesOf(client, [client, ...peers])).toEqual(lines);
});

const remote = (stack: string, addresses: string[], name = 'back') =>
  serviceNameSchema.parse({ serviceId: `${stack}_api`, stack, networks: [{ name, aliases: ['api'] }], addresses });
const ofApi = (lines: string[]) => lines.filter((line) => line.endsWith('\tapi'));
const FAR = remote('shop', ['10.0.0.2']);

it.each<[string, Peer[], typeof FAR, string[]]>([
  ['another node', [], FAR, ['10.0.0.2\tapi']],
  ['only the tasks of its own node if one serves', [peer('1', { stack: 'shop' })], FAR, ['1\tapi']],
  ['another node while its own task starts', [peer('1', { stack: 'shop', isServing: false })], FAR, ['10.0.0.2\tapi']],
  ['its own stack before another one on the network', [peer('1', { stack: 'blog' })], FAR, ['10.0.0.2\tapi']],
  ['a node of another stack on its network', [], remote('blog', ['10.0.0.2']), ['10.0.0.2\tapi']],
  [
    'no other stack while its own task starts',
    [peer('1', { stack: 'shop', isServing: false })],
    remote('blog', ['10.0.0.2']),
    [],
  ],
  [
    'a stopped task for lack of another',
    [peer('1', { stack: 'shop', isServing: false, isLeaving: true })],
    remote('shop', []),
    ['1\tapi'],
  ],
  ['no node of another network', [], remote('shop', ['10.0.0.2'], 'front'), []],
  ['nothing for a name without addresses', [], remote('shop', []), []],
])('given the services on other nodes, a hosts file lists %s', (_what, peers, name, lines) => {
  const self = { ...client, stack: 'shop' };
  expect(ofApi(hostLinesOf(self, [self, ...peers], [name]))).toEqual(lines);
});

it('a health check that calls its own service never reaches another node', () => {
  const self = peer('1', { stack: 'shop', isServing: false });
  expect(ofApi(hostLinesOf(self, [self], [FAR]))).toEqual(['1\tapi']);
});

it('the name of a service that is down does not resolve to a service of the same name in another stack', () => {
  const self = { ...client, stack: 'shop' };
  expect(hostLinesOf(self, [self], [remote('shop', []), remote('blog', ['10.0.0.2'])])).toEqual([
    '10.0.0.2\tblog_api',
    '10.0.0.2\ttasks.blog_api',
  ]);
});

it.each<[string, Partial<Peer>, boolean, string[]]>([
  ['serves', {}, false, ['1\tapi']],
  ['shares the name in DNS', { isInDns: true }, true, ['1\tapi']],
  ['starts', { isServing: false }, false, []],
  ['starts, and DNS knows only the namesake', { isServing: false }, true, ['1\tapi']],
  ['has no address yet', { networks: [{ name: 'back', aliases: ['api'], addresses: [] }] }, false, []],
])(
  "another stack's local service of the same name gets no requests while the stack's own task %s",
  (_what, own, isInDns, lines) => {
    const peers = [{ ...peer('1'), stack: 'shop', ...own }, peer('2', { stack: 'blog', isInDns })];
    expect(hostLinesOf({ ...client, stack: 'shop' }, peers)).toEqual(lines);
  },
);

it.each<[string, Peer]>([
  ['by an alias', peer('2', { isInDns: true })],
  ['by its hostname', { ...client, hostname: 'api' }],
  [
    'as soon as it starts',
    { ...peer('2', { isInDns: true }), networks: [{ name: 'back', aliases: ['api'], addresses: [] }] },
  ],
])(
  "a name without a reachable task resolves to an unreachable address if Docker's DNS has that name for another stack %s",
  (_what, namesake) => {
    const lines = (sharesDns: boolean) =>
      hostLinesOf({ ...client, stack: 'shop' }, [{ ...namesake, stack: 'blog' }], [remote('shop', [])], { sharesDns });
    expect([lines(false), lines(true)]).toEqual([['255.255.255.255\tapi'], []]);
  },
);

it.each<[string[], string[] | undefined, string[]]>([
  [['80/tcp'], ['80/tcp', '81/tcp'], ['1 10.0.0.2', '10.0.0.2 10.0.0.1']],
  [['80/tcp', '80/udp'], ['80/tcp'], ['1', '1']],
  [['80/tcp'], undefined, ['1', '1']],
  [[], ['80/tcp'], ['1', '1']],
])(
  'if a local task listens on %j and other nodes publish %j, the hosts file alternates between the addresses %j',
  (ports, published, turns) => {
    const name = { ...remote('shop', ['10.0.0.1', '10.0.0.2']), ports: published };
    const lines = [0, 1].map((turn) =>
      hostLinesOf(client, [peer('1', { stack: 'shop', ports })], [name], { turn, address: '10.0.0.1' }),
    );
    expect(lines.map((all) => ofApi(all).join(' ').replaceAll('\tapi', '')).sort()).toEqual(turns);
  },
);

it("the first address in a client's hosts file rotates through all tasks of the service", () => {
  const firsts = [0, 1, 2].map((turn) => hostLinesOf(client, [peer('1'), peer('2'), peer('3')], [], { turn })[0]);
  expect(new Set(firsts).size).toBe(3);
});

it('the hosts files of different clients list different tasks first', () => {
  const firsts = [...'abcdefgh'].map((name) => hostLinesOf({ ...client, name }, [peer('1'), peer('2')])[0]);
  expect(new Set(firsts)).toEqual(new Set(['1\tapi', '2\tapi']));
});

it('a hosts file is rewritten in place, and its extra hosts win over services', () => {
  const file = join(newDir(), 'hosts');
  const template = templateSchema.parse({ extraHosts: [{ host: 'db', address: 'host-gateway' }] });
  createHostsFile(file, template, { IPAM: { Config: [{ Subnet: '172.17.0.0/16' }] } });
  const { ino } = statSync(file);
  writeHostLines(file, ['10.0.0.1\tapi', '10.0.0.22\tapi'], template);
  writeHostLines(file, ['10.0.0.3\tapi', '10.0.0.4\tdb'], template);
  expect(readFileSync(file, 'utf8').match(/^1[07].*/gm)).toEqual(['172.17.0.1\tdb', '10.0.0.3\tapi']);
  expect(statSync(file).ino).toBe(ino);
});

it.each([
  ['nginx', 'nginx:latest', 'nginx@D'],
  ['docker.io/library/nginx:1', 'nginx:1', 'docker.io/library/nginx@D'],
  ['registry:5000/a/b', 'registry:5000/a/b:latest', 'registry:5000/a/b@D'],
  ['registry:5000/a:1@sha256:0', 'registry:5000/a:1', 'registry:5000/a@D'],
])('the image %s is listed as %s, and pinned as %s', (reference, listed, pinned) => {
  expect([listedTagOf(reference), withDigest(reference, 'D')]).toEqual([listed, pinned]);
});

it('the digest of a release is the one that the pull has printed, and never that of another repository', () => {
  const [a, b, c] = [...'abc'].map((digit) => `sha256:${digit.repeat(64)}`);
  const image = { Id: '', RepoDigests: [`other@${a}`, `shop@${b}`, `shop@${c}`] };
  expect([pulledDigestOf('shop:1', image, `Digest: ${c}`), pulledDigestOf('shop:1', image, '')]).toEqual([c, b]);
  expect(pulledDigestOf('local', image, '')).toBeUndefined();
});

it("an image's health check keeps its shell and timings, unless the service overrides them", () => {
  const image = { Shell: ['bash', '-c'], Healthcheck: { Test: ['CMD-SHELL', 'ping'], Interval: 5e9, Retries: 7 } };
  const template = templateSchema.parse({ imageHealthcheck: { retries: 2 } });
  expect(imageDefaultsOf(template, { usesImageDefaults: true }, image)).toMatchObject({
    healthcheck: { command: ['bash', '-c', 'ping'], intervalSeconds: 5, timeoutSeconds: 30, retries: 2 },
  });
  expect(imageDefaultsOf(template, { usesImageDefaults: true }, { Healthcheck: { Test: ['NONE'] } })).toEqual({});
});

it("a service's health check inherits omitted timings from the image, unless an earlier version of Berth applied the service", () => {
  const image = { Healthcheck: { Test: ['CMD', 'theirs'], Interval: 5e9, StartPeriod: 120e9 } };
  const template = templateSchema.parse({ healthcheck: { command: ['ours'], intervalSeconds: 30 } });
  const release = { usesImageDefaults: true, inheritedCheckTimes: ['retries', 'startPeriodSeconds'] } as const;
  expect(imageDefaultsOf(template, release, image)).toEqual({
    healthcheck: { ...template.healthcheck, startPeriodSeconds: 120 },
  });
  expect(imageDefaultsOf(template, { usesImageDefaults: false }, image)).toEqual({});
});

it("a container's output is reassembled from the chunks of Docker's stream", async () => {
  const frame = (text: string) => Buffer.concat([Buffer.from([1, 0, 0, 0, 0, 0, 0, text.length]), Buffer.from(text)]);
  const bytes = [...Buffer.concat(['one ', 'two ', 'three'].map(frame))].map((byte) => Buffer.from([byte]));
  expect(`${await outputOf(Readable.from(bytes), 9)}`).toBe('two three');
});

it("a container gets the proxies of Docker's configuration", () => {
  const env = { DOCKER_CONFIG: newDir() };
  writeFileSync(join(env.DOCKER_CONFIG, 'config.json'), JSON.stringify({ proxies: { default: { noProxy: 'db' } } }));
  expect([proxyVariablesOf('docker', env), proxyVariablesOf('podman', env)]).toEqual([
    { NO_PROXY: 'db', no_proxy: 'db' },
    {},
  ]);
});
