import { expect, it } from 'vitest';
import { templateSchema } from '../model/template.ts';
import { AGENT } from './options.ts';
import { printableOutput, secretFragmentsOf } from './redact.ts';

const template = templateSchema.parse({ environment: { DB_PASSWORD: 'swordfish', HOST: 'db.internal' } });
const secrets = ['pin\n', '{\n"token": "abcd1234"\n}'];

it.each([
  ['no route\n\u001b to db.internal\n', 'no route to db.internal'],
  ['pin and swordfish are wrong', '*** and *** are wrong'],
  ['{ abcd1234 has expired }', '{ *** has expired }'],
  ['postgres://shop:hunter2@db/shop failed', 'postgres://shop:***@db/shop failed'],
  ['> Authorization: Basic c2hvcA==\n< 401', '> Authorization: *** < 401'],
  [`swordfish${'x'.repeat(297)}`, `***${'x'.repeat(297)}`],
  [`a${'x'.repeat(300)}`, `...${'x'.repeat(300)}`],
  ['x'.repeat(AGENT.checkOutputBytes), 'its logs are too long to show'],
])("a check's output becomes one short line without secrets (%#)", (output, line) => {
  expect(printableOutput(output, secrets, template)).toBe(line);
});

it.each([
  ['postgres://app:s3cr%40t@db/shop', ['s3cr%40t', 's3cr@t']],
  ['user: app\npassword: swordfish', ['swordfish']],
  ['Server=db;Password=swordfish;Pooling=true', ['swordfish']],
])('masks a password that is part of the secret %j', (secret, passwords) => {
  expect(secretFragmentsOf(secret)).toEqual(expect.arrayContaining(passwords));
});
