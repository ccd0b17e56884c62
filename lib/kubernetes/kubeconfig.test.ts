import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generate } from 'selfsigned';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { failure, type HttpsServer, startHttpsServer } from '../../test/kubernetes/https-server.ts';
import { connectToKubeconfig } from './kubeconfig.ts';

let folder: string;
let server: HttpsServer;
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'berth-kubeconfig-'));
  server = await startHttpsServer();
});
afterAll(async () => {
  await server.close();
  await rm(folder, { recursive: true });
});

const base64 = (text: string) => Buffer.from(text).toString('base64');
const READ = { method: 'GET', path: ['version'] } as const;

interface Parts {
  readonly cluster?: object;
  readonly user?: object;
  readonly more?: object;
}

/** Writes a kubeconfig with one context, as JSON, which is valid YAML. */
async function write({ cluster = {}, user = { token: 's3cret' }, more = {} }: Parts = {}): Promise<string> {
  const file = join(folder, 'config');
  const content = {
    'current-context': 'here',
    contexts: [{ name: 'here', context: { cluster: 'c', user: 'u', namespace: 'default' } }],
    clusters: [
      { name: 'c', cluster: { server: server.url, 'certificate-authority-data': base64(server.caPem), ...cluster } },
    ],
    users: [{ name: 'u', user }],
    ...more,
  };
  await writeFile(file, JSON.stringify(content));
  return file;
}

/** The Authorization header that a client of `file` sends. */
async function authorization(file: string, context?: string): Promise<unknown> {
  server.answer(() => ({ json: {} }));
  const api = await connectToKubeconfig(file, context);
  try {
    await api.request(READ);
  } finally {
    api.close();
  }
  return server.requests[0]?.headers.authorization;
}

describe('a file that is no usable kubeconfig', () => {
  const lines = Array.from(
    { length: 9 },
    (_, at) => `a${at + 1}: &a${at + 1} [${Array(10).fill(`*a${at}`).join(',')}]`,
  );
  it.each([
    ['aliases that would fill the memory', ['a0: &a0 [x]', ...lines].join('\n'), 'aliases'],
    ['an alias of nothing', 'contexts: *x', 'aliases'],
    ['bytes of a picture', '\u0089PNG\r\n\u001a\n\0\0', 'kubeconfig'],
    ['brackets without end', '['.repeat(20_000), 'is nested deeper than 200 levels'],
  ])('is reported as such: %s', async (_, content, message) => {
    const file = join(folder, 'none');
    await writeFile(file, content);
    await expect(connectToKubeconfig(file)).rejects.toMatchObject({
      name: 'InvalidInputError',
      message: expect.stringContaining(message),
    });
  });

  it('is named in the error even if it is a directory', async () => {
    await expect(connectToKubeconfig(folder)).rejects.toMatchObject({ code: 'EISDIR', path: folder });
  });

  it.each([
    ['a certificate', { 'client-certificate-data': 1, 'client-key-data': 1 }],
    ['a token', { token: 's3cret\nmore' }],
  ])('with %s that cannot be used makes the request fail, without quoting it', async (_, user) => {
    const pem = base64('-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n');
    const filled = Object.fromEntries(Object.entries(user).map(([key, value]) => [key, value === 1 ? pem : value]));
    const api = await connectToKubeconfig(await write({ user: filled }));
    const answer = await api.request(READ).catch((error: unknown) => error);
    api.close();
    expect(answer).toMatchObject({ name: 'CallError', kind: 'rejected', code: expect.stringMatching(/^ERR_/) });
    expect(String(answer)).not.toContain('s3cret');
  });
});

describe('a kubeconfig', () => {
  it('may be YAML, and its current context is used', async () => {
    const file = join(folder, 'yaml');
    await writeFile(
      file,
      `apiVersion: v1
kind: Config
current-context: here
contexts:
  - { name: there, context: { cluster: nowhere, user: nobody } }
  - name: here
    context: { cluster: c, user: u }
clusters:
  - name: c
    cluster:
      server: ${server.url}
      certificate-authority-data: ${base64(server.caPem)}
users:
  - name: u
    user: { token: s3cret }
`,
    );
    expect(await authorization(file)).toBe('Bearer s3cret');
  });

  it.each(['utf8', 'utf16le'] as const)(
    'is read in %s as kubectl reads it, and only its chosen entries',
    async (encoding) => {
      const file = join(folder, 'lenient');
      const content = `\uFEFFcurrent-context: no
common: &common { server: ${server.url}, certificate-authority-data: ${base64(server.caPem)} }
contexts:
  - { name: unused, context: { cluster: c } }
  - { name: no, context: { cluster: c, user: u } }
clusters:
  - { name: unused, cluster: null }
  - { name: c, cluster: { <<: *common, insecure-skip-tls-verify: no } }
users: [{ name: unused }, { name: u, user: { token: s3cret } }]
---
`;
      await writeFile(file, content, encoding);
      expect(await authorization(file)).toBe('Bearer s3cret');
    },
  );

  it('is rejected past its limit of size', async () => {
    const file = join(folder, 'large');
    await writeFile(file, Buffer.alloc(9 << 20, 'a'));
    await expect(connectToKubeconfig(file)).rejects.toThrow('is longer than 8388608 bytes');
  });

  it('may be used with another context', async () => {
    const contexts = [{ name: 'other', context: { cluster: 'c', user: 'v' } }];
    const users = [{ name: 'v', user: { token: 'other' } }];
    expect(await authorization(await write({ more: { contexts, users } }), 'other')).toBe('Bearer other');
  });

  it('may refer to files, by relative and absolute paths', async () => {
    await writeFile(join(folder, 'ca.pem'), server.caPem);
    await writeFile(join(folder, 'token'), 'from a file\n');
    const cluster = { 'certificate-authority-data': undefined, 'certificate-authority': 'ca.pem' };
    const user = { tokenFile: join(folder, 'token') };
    expect(await authorization(await write({ cluster, user }))).toBe('Bearer from a file');
  });

  it('may name a certificate with a comment in Latin-1, and a token that PowerShell has written', async () => {
    await writeFile(join(folder, 'ca.pem'), `# Zürich\n${server.caPem}`, 'latin1');
    await writeFile(join(folder, 'token'), '\uFEFFs3cret\r\n', 'utf16le');
    const cluster = { 'certificate-authority-data': undefined, 'certificate-authority': 'ca.pem' };
    expect(await authorization(await write({ cluster, user: { tokenFile: 'token' } }))).toBe('Bearer s3cret');
  });

  it('is rejected if its token file is UTF-16 without a mark', async () => {
    await writeFile(join(folder, 'token'), 's3cret', 'utf16le');
    const file = await write({ user: { tokenFile: 'token' } });
    await expect(authorization(file)).rejects.toThrow(/token:1 is not UTF-8: .* save the file as UTF-8/);
  });

  it('with a token file gives the new token after the file has changed', async () => {
    await writeFile(join(folder, 'token'), 'old');
    const api = await connectToKubeconfig(await write({ user: { tokenFile: 'token' } }));
    server.answer(({ headers }) =>
      headers.authorization === 'Bearer new' ? { json: {} } : failure(401, 'Unauthorized'),
    );
    await expect(api.request(READ)).rejects.toMatchObject({ kind: 'denied' });
    expect(server.requests).toHaveLength(1);
    await writeFile(join(folder, 'token'), 'new');
    expect(await api.request(READ)).toEqual({});
    api.close();
  });

  it('may have a client certificate', async () => {
    const me = await generate([{ name: 'commonName', value: 'berth' }], { keyType: 'ec', algorithm: 'sha256' });
    const strict = await startHttpsServer({ requestCert: true, rejectUnauthorized: true, ca: me.cert });
    strict.answer(() => ({ json: { ok: true } }));
    const cluster = { server: strict.url, 'certificate-authority-data': base64(strict.caPem) };
    const user = { 'client-certificate-data': base64(me.cert), 'client-key-data': base64(me.private) };
    const api = await connectToKubeconfig(await write({ cluster, user }));
    expect(await api.request(READ)).toEqual({ ok: true });
    api.close();
    await strict.close();
  });

  it('may name another server for the certificate', async () => {
    expect(await authorization(await write({ cluster: { 'tls-server-name': 'localhost' } }))).toBe('Bearer s3cret');
    const wrong = await write({ cluster: { 'tls-server-name': 'other.example' } });
    await expect(authorization(wrong)).rejects.toMatchObject({ kind: 'rejected' });
  });

  it.each<[string, Parts, RegExp]>([
    ['a command without a version', { user: { exec: { command: 'aws' } } }, /exec\.apiVersion.*expected client\.auth/],
    ['a plugin', { user: { 'auth-provider': { name: 'gcp' } } }, /users\[u\]\.user\.auth-provider: is not supported/],
    ['a password', { user: { username: 'a', password: 's3cret' } }, /users\[u\]\.user\.username: is not supported/],
    ['nobody', { user: {} }, /users\[u\]\.user: expected token, tokenFile/],
    ['half a certificate', { user: { 'client-key-data': base64('-----BEGIN s3cret') } }, /or neither, got one of them/],
    ['no PEM', { user: { 'client-key-data': base64('s3cret') } }, /client-key: expected base64 of PEM/],
    ['no checks', { cluster: { 'insecure-skip-tls-verify': true } }, /certificates are always checked/],
    [
      'no authority',
      { cluster: { 'certificate-authority-data': '' } },
      /certificate-authority-data: expected base64 of PEM, it is missing/,
    ],
    ['no TLS', { cluster: { server: 'http://127.0.0.1' } }, /server: expected an address that begins with https/],
    ['a proxy', { cluster: { 'proxy-url': 'http://127.0.0.1' } }, /proxy-url: proxies are not supported/],
    [
      'no current context',
      { more: { 'current-context': '' } },
      /current-context: it is missing: add --context with one of here/,
    ],
    ['an unknown context', { more: { 'current-context': 'gone' } }, /expected one named "gone", the file has: here/],
    ['no context', { more: { 'current-context': undefined, contexts: [] } }, /the file has: none/],
    [
      'an unknown cluster',
      { more: { clusters: [] } },
      /clusters: expected one named "c", which context here refers to/,
    ],
    ['an unknown user', { more: { users: [] } }, /users: expected one named "u"/],
    ['a token that is no text', { user: { token: 12345 } }, /users\[0\]\.user\.token: expected a string/],
    ['no lists', { more: { users: 's3cret' } }, /users: expected a list/],
  ])('with %s is rejected, without quoting its secrets', async (_, parts, message) => {
    const file = await write(parts);
    const error = await connectToKubeconfig(file).catch((thrown: unknown) => thrown as Error);
    expect(error).toMatchObject({ name: 'InvalidInputError', message: expect.stringMatching(message) });
    expect(String(error)).toContain(`kubeconfig ${file} is invalid`);
    expect(String(error)).not.toMatch(/s3cret|12345/);
  });

  it('that is no YAML is reported with the number of the line, without the line itself', async () => {
    const file = join(folder, 'broken');
    await writeFile(file, 'users:\n  - name: u\n    user: { token: s3cret ]\n');
    const error = await connectToKubeconfig(file).catch((thrown: unknown) => thrown as Error);
    expect(error).toMatchObject({
      name: 'InvalidInputError',
      message: expect.stringMatching(/line 3: is not valid YAML/),
    });
    expect(String(error)).not.toContain('s3cret');
  });
});
