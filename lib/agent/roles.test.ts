import { expect, it } from 'vitest';
import { isAllowed, isRenewalDue } from './roles.ts';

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
