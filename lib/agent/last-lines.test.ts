import fc from 'fast-check';
import { expect, it } from 'vitest';
import { templateSchema } from '../model/template.ts';
import { taskReportSchema } from '../task-reporter/report.ts';
import { lastLinesOf } from './last-lines.ts';

const environment = { HOST: 'db.internal', DEBUG: 'true', WORKERS: '1', USE_AUTH: 'true', DB_PASS: 'pw' };
const template = templateSchema.parse({ environment });
const secrets = ['swordfish-42\n', '{\n"token": "abcd1234"\n}', 'a"b\\c'];

it.each([
  ['no route\nto db.internal\n', `no route\nto \${HOST}`],
  ['1 worker is true\n', '1 worker is true'],
  ['login\npw\nfailed in pwd\n', 'login\n***\nfailed in pwd'],
  ['{ abcd1234 has expired }\n', '{ *** has expired }'],
  ['{"password":"a\\"b\\\\c"}\n', '{"password":"***"}'],
  ['wrong: sword\r\nfish-42!\n', 'wrong: ***\n***!'],
  ['sword\u001b[1mfish\u001b[0m-42\n', '***'],
  ['dfish-42 is cut, and so is swordf', '*** is cut, and so is ***'],
  [
    'postgres://shop:hunter2@db/shop\nAuthorization: Basic c2hvcA==\n',
    'postgres://shop:***@db/shop\nAuthorization: ***',
  ],
  ['\u001b]0;title\u0007<b>\n', '\\u001b]0;title\\u0007<b>'],
  [`swordfish-42${'x'.repeat(1_995)}\n`, `***${'x'.repeat(1_995)}`],
  [`first${'x'.repeat(2_000)}\n`, `…${'x'.repeat(1_999)}`],
  [`first\n${'line\n'.repeat(20)}`, 'line\n'.repeat(20).trim()],
])(
  'the reported last lines of a task are truncated, and its secrets and variable values are masked (%#)',
  (output, lines) => {
    expect(lastLinesOf(output, secrets, template)).toBe(lines);
  },
);

it('masks the credentials that a role had before the last renewal', () => {
  const output = `key ${'wJalrXUtnF'.repeat(4)} is refused\n`;
  expect(lastLinesOf(output, [], { ...template, role: 'arn:aws:iam::123456789012:role/r' })).toBe('key *** is refused');
});

it('shows nothing of a secret that is longer than the output that was read', () => {
  const secret = Array.from({ length: 2_000 }, (_, at) => at).join('-');
  expect(lastLinesOf(secret.slice(100, 5_000), [secret], template)).toBe('***');
});

it('the last lines fit into a report, whatever a task prints', () => {
  const piece = fc.constantFrom('\u0000', '\u{1F600}', '\uFFFF', '\n', 'x'.repeat(333));
  fc.assert(
    fc.property(fc.array(piece, { minLength: 30, maxLength: 60 }), (pieces) => {
      const lines = lastLinesOf(pieces.join(''), secrets, template);
      expect(taskReportSchema.shape.lastLines.safeParse(lines).success).toBe(true);
      expect(lines).not.toContain('\uFFFF');
    }),
  );
});

it("does not show a variable's name in place of its value if that value is also a password", () => {
  const same = templateSchema.parse({
    environment: { DB_USER: 'postgres', DB_PASSWORD: 'postgres', A: 'orders', B: 'orders' },
  });
  expect(lastLinesOf('postgres lacks orders\n', [], same)).toBe(`*** lacks \${A|B}`);
});
