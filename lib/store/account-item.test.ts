import { expect, it } from 'vitest';
import { accountWith, PROD, placementOf } from '../../test/support/builders.ts';
import { PermanentError } from '../errors.ts';
import { accountFromItem, accountItem, accountKey } from './account-item.ts';

const account = accountWith({ cores: [0], reservedPorts: '22' }, [
  placementOf('a=/~', {
    cores: [0],
    ports: [
      { ip: '::', value: 53, protocol: 'udp' },
      { ip: 'fd00::5', value: 53, ignoreCollision: true },
    ],
    volumes: [{ source: 'data', mode: 'reader-only' }],
  }),
]);
const item = accountItem(accountKey(PROD, 1, account.nodeId), account);

it('an account is read as it was written', () => {
  expect(accountFromItem(item)).toEqual(account);
});

it.each([
  ['free', { cpu: '1' }],
  ['capacity', []],
  ['claims', undefined],
  ['status', 'asleep'],
  ['incarnation', ''],
  ['version', 1.5],
  ['withdrawn', ['core/0']],
  ['reservedRanges', { '*': [1] }],
  ['volume/data', 'a'],
  ['port/53', new Set(['nonsense'])],
  ['port/x', new Set(['*=a'])],
])('an account with a damaged %s is a permanent error that names the node and the attribute', (name, value) => {
  const read = () => accountFromItem({ ...item, [name]: value });
  expect(read).toThrow(PermanentError);
  expect(read).toThrow(new RegExp(`account of node n1 .*${name}`, 's'));
});
