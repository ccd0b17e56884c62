import { isIPv6 } from 'node:net';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { accountWith, holding, placementOf } from '../../test/support/builders.ts';
import { readAddress } from './address.ts';
import { driftOf } from './drift.ts';
import { findFitFailure } from './fit.ts';
import { holdingOf } from './holding.ts';

it.each([
  ['10.0.0.5', ['10.0.0.5', '010.000.000.005', '::ffff:10.0.0.5', '0:0:0:0:0:FFFF:0A00:0005']],
  ['fd00::5', ['FD00::5', 'fd00:0:0:0:0:0:0:0005', 'fd00::5%eth0']],
  ['*', ['0.0.0.0', '::', '0::0', '::ffff:0.0.0.0']],
  [undefined, ['', '*', 'localhost', '10.0.0.256', '10.0.5', '10.0.0.5/8', '1::2::3', '::1]/[', ' ::1']],
])('readAddress returns %s for %j', (address, spellings) => {
  expect(spellings.map(readAddress)).toEqual(spellings.map(() => address));
});

it.each([
  ['0-1023', '1-1023'],
  ['22,0,0 - 10,100', '22,1 - 10,100'],
  ['0', ''],
])('a node that reserves %s is stored with "%s"', (given, stored) => {
  expect(accountWith({ reservedPorts: given })).toEqual(accountWith({ reservedPorts: stored }));
});

it('nobody can name a text that is no address', () => {
  expect(() => placementOf('t', { ports: [{ ip: 'eth0', value: 1 }] })).toThrow('an IPv4 or IPv6 address');
  expect(() => accountWith({ addresses: [{ ip: 'eth0' }] })).toThrow('an IPv4 or IPv6 address');
});

const on = (ip: string, protocol?: 'tcp' | 'udp') => ({ ports: [{ ip, value: 53, protocol }] });

it.each([
  [on('::', 'tcp'), on('10.0.0.5'), true],
  [on('10.0.0.5', 'udp'), on('0.0.0.0', 'udp'), true],
  [on('::', 'tcp'), on('::', 'udp'), false],
  [on('10.0.0.5'), on('10.0.0.6'), false],
])('%j and %j collide: %s; within one plan that is its own fault', (first, second, collide) => {
  const tasks = [placementOf('a', first), placementOf('b', second)];
  const later = findFitFailure(accountWith({}, tasks.slice(0, 1)), { gives: [], takes: [holding('b', second)] });
  const together = findFitFailure(accountWith({}), { gives: [], takes: tasks.map(holdingOf) });
  expect([later?.ownFault, together?.ownFault]).toEqual(collide ? [false, true] : [undefined, undefined]);
  expect(driftOf(accountWith({}, tasks), tasks.map(holdingOf))).toHaveLength(collide ? 1 : 0);
});

it('readAddress accepts the same IPv6 addresses as Node.js', () => {
  const parts = fc.array(fc.constantFrom('', '0', 'a', 'FFFF', '1', '1.2.3.4'), { minLength: 2, maxLength: 9 });
  const texts = fc.oneof(
    fc.ipV6(),
    parts.map((list) => list.join(':')),
  );
  fc.assert(
    fc.property(texts, (text) => (readAddress(text) !== undefined) === isIPv6(text)),
    { numRuns: 2_000 },
  );
});
