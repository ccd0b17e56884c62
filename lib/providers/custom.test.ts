import { createServer, type Server } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import type { CertificateSettings } from '../../sim/kubernetes/certificates.ts';
import { RecordedAws } from '../../test/doubles/scaler/recorded-aws.ts';
import {
  type HookAnswer,
  type HookCertificates,
  hookCertificates,
  type RecordedHook,
  startRecordedHook,
} from '../../test/doubles/scaler/recorded-hook.ts';
import { cronTimes } from '../cron/croner.ts';
import { readSpec } from '../node-scaler/gameservernode/spec.ts';
import type { Provider } from '../node-scaler/state/ports.ts';
import { PROVIDER_CALLS } from '../settings/settings.ts';
import type { EpochMs } from '../time.ts';
import type { ProviderContext } from './context.ts';
import { providersOf } from './providers.ts';

const NOW = Date.parse('2026-01-15T12:00:00Z') as EpochMs;
const UNIMPLEMENTED = { code: 12, details: 'no such method' };

const open: { close(): unknown }[] = [];
afterEach(() => {
  for (const one of open.splice(0)) one.close();
});

const USUAL = await hookCertificates();

async function hookOf(answers: Record<string, HookAnswer> = {}, options?: CertificateSettings) {
  const certificates = options ? await hookCertificates(options) : USUAL;
  const hook = await startRecordedHook(certificates, answers);
  open.push(hook);
  return { hook, certificates };
}

interface ProviderOptions {
  readonly grpcHook?: object;
  readonly config?: object;
  readonly signal?: AbortSignal;
  readonly resolveService?: ProviderContext['resolveService'];
}

function provide({ signal, resolveService = async () => undefined }: ProviderOptions = {}) {
  const { eks, autoScaling } = new RecordedAws();
  return providersOf({ cluster: 'prod', eks, autoScaling, resolveService, clock: () => NOW, signal });
}

function specOf({ grpcHook = {}, config = {} }: ProviderOptions, ca: string) {
  const caBundle = Buffer.from(ca).toString('base64');
  const read = readSpec({ replicas: 1, provider: 'custom', config, grpcHook: { caBundle, ...grpcHook } }, cronTimes);
  if (!('spec' in read)) throw new Error(JSON.stringify(read.problems));
  return read.spec;
}

function providerOf(
  hook: Pick<RecordedHook, 'port'>,
  { ca }: Pick<HookCertificates, 'ca'>,
  options: ProviderOptions = {},
): Provider {
  const address = `127.0.0.1:${hook.port}`;
  return provide(options)('game', specOf({ grpcHook: { address }, ...options }, ca));
}

it('sends the config of the pool with every call to a hook, at paths without a package', async () => {
  const { hook, certificates } = await hookOf();
  const provider = providerOf(hook, certificates, { config: { nodepool: 'fast' } });

  expect(await provider.validate()).toEqual({ problems: [], warnings: [] });
  await provider.increase({ by: 3 });
  await provider.endMachine({ node: 'n1' });

  const config = { provider: 'custom', values: { nodepool: 'fast' } };
  const ordered = { ...config, values: { ...config.values, requestId: 'prod/game/2026-01-15T12:00:00.000Z' } };
  expect(hook.calls.map(({ path, message }) => [path, message])).toEqual([
    ['/GameServerNode/Validate', config],
    ['/GameServerNode/Size', config],
    ['/GameServerNode/Increase', { increase_size: 3, config: ordered }],
    ['/GameServerNode/Delete', { names: ['n1'], config }],
  ]);
  expect(hook.calls.map(({ seconds }) => seconds)).toEqual([5, 5, 30, 30]);
});

it('cannot read the size or the machines of a pool with a hook', async () => {
  const provider = provide()(
    'game',
    specOf({ grpcHook: { address: 'hook.example:1' } }, (await hookCertificates()).ca),
  );
  expect(provider.capabilities).toEqual({ changesSize: true });
  expect(await provider.describe()).toBeUndefined();
  expect(await provider.inspect()).toBeUndefined();
  expect(await provider.locate(['i-1'])).toEqual(new Map());
});

it('rejects an order of no machine or fewer, without calling the hook', async () => {
  const { hook, certificates } = await hookOf();
  for (const by of [0, -1, 1.5]) {
    await expect(providerOf(hook, certificates).increase({ by })).rejects.toMatchObject({
      kind: 'rejected',
      code: 'FieldValueInvalid',
    });
  }
  expect(hook.calls).toEqual([]);
});

it('reports the values that the hook rejects, each with its path', async () => {
  const details = [
    { type: 'FieldValueNotFound', message: 'no such pool', field: 'nodepool' },
    { type: 'FieldValueInvalid', message: 'no', field: 'config.zone' },
    { type: 'FieldValueForbidden', message: 'not by you', field: '' },
    { type: 'FieldValueInvalid', message: 'too many', field: 'spec.replicas' },
  ];
  const { hook, certificates } = await hookOf({ Validate: { reply: { is_valid: false, details } } });
  expect(await providerOf(hook, certificates).validate()).toEqual({
    problems: [
      { path: 'spec.config.nodepool', message: 'FieldValueNotFound: no such pool' },
      { path: 'spec.config.zone', message: 'FieldValueInvalid: no' },
      { path: 'spec.config', message: 'FieldValueForbidden: not by you' },
      { path: 'spec.replicas', message: 'FieldValueInvalid: too many' },
    ],
    warnings: [],
  });
});

it('reports a config that the hook rejects without a reason', async () => {
  const { hook, certificates } = await hookOf({ Validate: { reply: { is_valid: false } } });
  const { problems } = await providerOf(hook, certificates).validate();
  expect(problems).toEqual([{ path: 'spec.config', message: expect.stringContaining('without a reason') }]);
});

it('warns with the notes of the hook about a valid config, and of machines that do not run', async () => {
  const details = [{ type: 'FieldValueInvalid', message: 'is old', field: 'image' }];
  const { hook, certificates } = await hookOf({
    Validate: { reply: { is_valid: true, details } },
    Size: { reply: { target: 5, ready: 3 } },
  });
  expect(await providerOf(hook, certificates).validate()).toEqual({
    problems: [],
    warnings: ['spec.config.image: is old', expect.stringContaining('3 of 5')],
  });
});

it('limits the number of notes that it passes on from a hook', async () => {
  const many = Array.from({ length: 300 }, (_, at) => ({ type: 'T', message: `note ${at}`, field: '' }));
  const { hook, certificates } = await hookOf({ Validate: { reply: { is_valid: true, details: many } } });
  const { warnings } = await providerOf(hook, certificates).validate();
  expect(warnings[0]).toBe('note 0');
  expect(warnings).not.toContain('note 299');
});

it('asks a hook without Size only once, for all pools', async () => {
  const { hook, certificates } = await hookOf({ Size: UNIMPLEMENTED });
  const provider = provide();
  const spec = specOf({ grpcHook: { address: `127.0.0.1:${hook.port}` } }, certificates.ca);

  for (const object of ['a', 'b', 'c']) {
    expect(await provider(object, spec).validate()).toEqual({ problems: [], warnings: [] });
  }

  expect(hook.calls.filter(({ path }) => path.endsWith('Size'))).toHaveLength(1);
});

it('warns if the size cannot be read, and accepts the pool', async () => {
  const { hook, certificates } = await hookOf({ Size: { code: 13, details: 'broken' } });
  const { problems, warnings } = await providerOf(hook, certificates).validate();
  expect([problems, warnings]).toEqual([[], [expect.stringContaining('INTERNAL: broken')]]);
});

const OUTCOMES = [
  [1, 'CANCELLED', 'unknown', 'unknown'],
  [2, 'UNKNOWN', 'unknown', 'unknown'],
  [3, 'INVALID_ARGUMENT', 'rejected', 'rejected'],
  [4, 'DEADLINE_EXCEEDED', 'unknown', 'unknown'],
  [5, 'NOT_FOUND', 'rejected', 'rejected'],
  [6, 'ALREADY_EXISTS', 'rejected', 'rejected'],
  [7, 'PERMISSION_DENIED', 'denied', 'denied'],
  [8, 'RESOURCE_EXHAUSTED', 'rejected', 'rejected'],
  [9, 'FAILED_PRECONDITION', 'rejected', 'rejected'],
  [10, 'ABORTED', 'conflict', 'conflict'],
  [11, 'OUT_OF_RANGE', 'rejected', 'rejected'],
  [12, 'UNIMPLEMENTED', 'rejected', 'rejected'],
  [13, 'INTERNAL', 'unknown', 'rejected'],
  [14, 'UNAVAILABLE', 'unknown', 'unknown'],
  [15, 'DATA_LOSS', 'unknown', 'unknown'],
  [16, 'UNAUTHENTICATED', 'denied', 'denied'],
] as const;

it.each(OUTCOMES)(
  'takes status %i (%s) of a hook as %s for Increase and %s for Delete',
  async (code, name, increase, end) => {
    const answer = { code, details: 'why not' };
    const { hook, certificates } = await hookOf({ Increase: answer, Delete: answer });
    const provider = providerOf(hook, certificates);
    const saying = { name: 'CallError', code: name };

    await expect(provider.increase({ by: 1 })).rejects.toMatchObject({ ...saying, kind: increase });
    await expect(provider.endMachine({ node: 'n' })).rejects.toMatchObject({ ...saying, kind: end });
  },
);

it('throws "unknown" for a call to a hook whose reply is too large', async () => {
  const details = [{ type: 'x', message: 'x'.repeat(PROVIDER_CALLS.hookReplyBytes), field: '' }];
  const { hook, certificates } = await hookOf({ Validate: { reply: { is_valid: true, details } } });
  await expect(providerOf(hook, certificates).validate()).rejects.toMatchObject({
    kind: 'unknown',
    message: expect.stringContaining('larger'),
  });
});

it('throws "unknown" for a call to a hook that is aborted', async () => {
  const { hook, certificates } = await hookOf({ Increase: { silent: true } });
  const stop = new AbortController();
  const order = providerOf(hook, certificates, { signal: stop.signal }).increase({ by: 1 });
  await expect.poll(() => hook.calls.length).toBe(1);

  stop.abort();

  await expect(order).rejects.toMatchObject({ kind: 'unknown', code: 'CANCELLED' });
});

it('throws "unknown" for a call during which the hook dies', async () => {
  const { hook, certificates } = await hookOf({ Delete: { silent: true } });
  const end = providerOf(hook, certificates).endMachine({ node: 'n' });
  await Promise.all([
    expect(end).rejects.toMatchObject({ kind: 'unknown' }),
    expect
      .poll(() => hook.calls.length)
      .toBe(1)
      .then(() => hook.close()),
  ]);
});

it('rejects the certificate of a hook that another authority has signed', async () => {
  const { hook } = await hookOf();
  await expect(providerOf(hook, await hookCertificates()).validate()).rejects.toMatchObject({
    kind: 'unknown',
    code: 'UNAVAILABLE',
    message: expect.stringMatching(/none of those in spec\.grpcHook\.caBundle/),
  });
  expect(hook.calls).toEqual([]);
});

it('rejects the certificate of a hook that is for another host', async () => {
  const { hook, certificates } = await hookOf({}, { hosts: ['other.example'] });
  await expect(providerOf(hook, certificates).validate()).rejects.toMatchObject({
    message: expect.stringMatching(/certificate is not for 127\.0\.0\.1: create one/),
  });
  expect(hook.calls).toEqual([]);
});

it('rejects the certificate of a hook that has expired', async () => {
  const { hook, certificates } = await hookOf({}, { hours: -1 });
  await expect(providerOf(hook, certificates).validate()).rejects.toMatchObject({
    message: expect.stringMatching(/has expired: renew it/),
  });
});

function portOf(server: Server): number {
  const address = server.address();
  return typeof address === 'object' && address !== null ? address.port : 0;
}

it('says what to do about a hook without TLS, and about one that is not running', async () => {
  const plain = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.resume();
    socket.end('HTTP/1.1 400 Bad Request\r\n\r\n');
  });
  await new Promise<void>((resolve) => plain.listen(0, '127.0.0.1', resolve));
  const port = portOf(plain);
  const certificates = await hookCertificates();
  try {
    await expect(providerOf({ port }, certificates).validate()).rejects.toMatchObject({
      code: 'UNAVAILABLE',
      message: expect.stringContaining('does not use TLS'),
    });
  } finally {
    await new Promise((resolve) => plain.close(resolve));
  }
  await expect(providerOf({ port }, certificates).validate()).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    message: expect.stringMatching(/127\.0\.0\.1:\d+ did not answer Validate: nothing is listening there/),
  });
});

it('reaches the service of a hook by its outer address, and checks the certificate for its inner name', async () => {
  const { hook, certificates } = await hookOf({}, { hosts: ['hook.tools.svc'] });
  const asked: unknown[] = [];
  const resolveService = async (service: unknown) => {
    asked.push(service);
    return '127.0.0.1';
  };
  const service = { name: 'hook', namespace: 'tools', port: hook.port };
  const provider = provide({ resolveService })('game', specOf({ grpcHook: { service } }, certificates.ca));

  await expect(provider.validate()).resolves.toMatchObject({ problems: [] });
  await provider.increase({ by: 1 });

  expect(asked).toEqual([service]);
});

it('rejects the certificate of a hook that is for another service', async () => {
  const { hook, certificates } = await hookOf({}, { hosts: ['127.0.0.1', 'other.tools.svc'] });
  const service = { name: 'hook', namespace: 'tools', port: hook.port };
  const provide127 = provide({ resolveService: async () => '127.0.0.1' });
  await expect(provide127('game', specOf({ grpcHook: { service } }, certificates.ca)).validate()).rejects.toMatchObject(
    {
      message: expect.stringContaining('not for hook.tools.svc'),
    },
  );
});

it('reports a hook whose service has no address, whose port or host is invalid, or whose certificates are', async () => {
  const { ca } = await hookCertificates();
  const problems = async (grpcHook: object, pem = ca) => {
    const { problems: found } = await provide()('game', specOf({ grpcHook }, pem)).validate();
    return found.map(({ path, message }) => `${path}: ${message}`);
  };
  expect(await problems({ service: { name: 'hook', namespace: 'tools' } })).toEqual([
    expect.stringMatching(/^spec\.grpcHook\.service: service tools\/hook has no address .* port 443/),
  ]);
  expect(await problems({ address: 'hook.example:0' })).toEqual([expect.stringMatching(/^spec\.grpcHook\.address: /)]);
  // These have the characters of a name, but no URL accepts them, so no client could be made for them.
  for (const host of ['999.999.999.999', 'host.1', '1.2.3.4.5'])
    expect(await problems({ address: `${host}:443` })).toEqual([
      expect.stringMatching(
        `^spec\\.grpcHook\\.address: expected a host name or an IP address before the port, got "${host}"`,
      ),
    ]);
  const broken = '-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n';
  for (const pem of ['-----BEGIN CERTIFICATE-----\n', broken, `${ca}\n${broken}`]) {
    expect(await problems({ address: 'hook.example:1' }, pem)).toEqual([
      expect.stringMatching(/^spec\.grpcHook\.caBundle: /),
    ]);
  }
});

it('reports a strange host as an error of the call if a URL accepts it, and else as a problem of the spec', async () => {
  const { ca } = await hookCertificates();
  // Node 24 accepts this host and Node 20 does not. An aborted signal keeps the client from looking the name up.
  const provider = provide({ signal: AbortSignal.abort() })('game', specOf({ grpcHook: { address: 'xn--:443' } }, ca));
  expect(await provider.validate().catch((error) => error)).toMatchObject(
    URL.canParse('https://xn--:443')
      ? { name: 'CallError', kind: 'unknown', code: 'CANCELLED' }
      : { problems: [{ path: 'spec.grpcHook.address' }] },
  );
});

it('does nothing on minikube, and every call succeeds', async () => {
  const read = readSpec({ replicas: 1, provider: 'minikube' }, cronTimes);
  if (!('spec' in read)) throw new Error('no spec');
  const provider = provide()('game', read.spec);

  expect(provider.capabilities).toEqual({ changesSize: false });
  expect(await provider.validate()).toEqual({ problems: [], warnings: [] });
  expect([await provider.describe(), await provider.inspect()]).toEqual([undefined, undefined]);
  expect(await provider.increase({ by: 1 })).toBeUndefined();
  expect(await provider.endMachine({ node: 'n' })).toBeUndefined();
});
