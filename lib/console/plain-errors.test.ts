import { expect, it } from 'vitest';
import { plainWordsOf, refusalOf } from './plain-errors.ts';

it.each([
  'ECONNREFUSED: DescribeCluster of local: connect ECONNREFUSED 127.0.0.1:40123',
  'TimeoutError: socket hang up',
  'DynamoDB did not respond: a request has exceeded the configured 5000 ms requestTimeout.',
])('says what to restart after "%s"', (text) => {
  expect([refusalOf(text), plainWordsOf(text)]).toEqual([undefined, expect.stringMatching(/restart berth console/)]);
});

it.each([
  ['The security token included in the request is expired', /credentials have expired/],
  ["Token is expired. To refresh this SSO session run 'aws sso login'", /credentials have expired/],
  ['The SSO session associated with this profile has expired.', /credentials have expired/],
  ['Signature expired: 20270108T100000Z is now earlier than 20270108T101000Z', /clock/],
])('names the refusal "%s"', (text, words) => expect(refusalOf(new Error(text))).toMatch(words));

it('leaves a denied request its own words', () => {
  expect(plainWordsOf('AccessDeniedException: not authorized to perform: eks:DescribeCluster')).toBeUndefined();
});
