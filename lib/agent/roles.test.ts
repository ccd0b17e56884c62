import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { assumeRole, isAllowed, isRenewalDue } from './roles.ts';

const MINUTE = 60_000;

it.each([
  [14, false],
  [15, true],
  [90, true],
  [-1, true],
])('credentials that last an hour are due for renewal after %i minutes: %s', (minutes, expected) => {
  expect(isRenewalDue({ writtenAt: 0, Expiration: new Date(60 * MINUTE).toISOString() }, minutes * MINUTE)).toBe(
    expected,
  );
});

it.each([
  [undefined, false],
  [['*'], true],
  [['arn:aws:iam::123456789012:role/web-admin'], true],
  [['arn:aws:iam::123456789012:role/web*'], true],
  [['arn:aws:iam::123456789012:role/web'], false],
  [['arn:aws:iam::210987654321:role/*'], false],
])('allows the role web-admin by the patterns %j: %s', (patterns, expected) => {
  expect(isAllowed('arn:aws:iam::123456789012:role/web-admin', patterns)).toBe(expected);
});

it('assumes a role with the profile that AWS_DEFAULT_PROFILE names', async () => {
  const signatures: string[] = [];
  const server = createServer(({ headers }, response) => {
    signatures.push(headers.authorization ?? '');
    response.writeHead(403).end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void [server.close(), vi.unstubAllEnvs()]);
  const file = join(mkdtempSync(join(tmpdir(), 'berth-profiles-')), 'credentials');
  const profile = (name: string) => `[${name}]\naws_access_key_id=${name}\naws_secret_access_key=secret\n`;
  writeFileSync(file, profile('default') + profile('staging'));
  const env = {
    ...{ AWS_ACCESS_KEY_ID: undefined, AWS_SHARED_CREDENTIALS_FILE: file, AWS_DEFAULT_PROFILE: 'staging' },
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  };
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  const [task, options] = [{ serviceId: 'web', taskId: 't1' }, { allowRoles: ['*'] }] as never[] as [never, never];
  await expect(assumeRole('arn:aws:iam::123456789012:role/web', task, options)).rejects.toThrow();
  expect(signatures).toEqual([expect.stringContaining('Credential=staging/')]);
});
