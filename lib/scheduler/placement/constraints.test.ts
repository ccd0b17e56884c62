import { expect, it } from 'vitest';
import { namesOneNode } from './constraints.ts';

const IN_ZONE = { key: 'node.labels.zone', is: '==', value: 'a' } as const;

it.each([
  ['node.id', '==', true],
  ['node.hostname', '==', true],
  ['node.id', '!=', false],
  ['node.labels.disk', '==', false],
] as const)('the constraint %s %s ties a service to one machine: %s', (key, is, ties) => {
  expect(namesOneNode({ constraints: [IN_ZONE, { key, is, value: 'n1' }] })).toBe(ties);
});
