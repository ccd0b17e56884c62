import { expect, it } from 'vitest';
import { breaks, type Schema } from './compatibility.ts';
import { PROTOCOL, promisedSchemas, schemaText } from './schemas.ts';

it.each(PROTOCOL)('the schema %s keeps every promise of berth/v1', (name, io) => {
  const promised = promisedSchemas().get(name);
  expect(promised, '`npm run schemas -- --promise` adds a new schema').toBeDefined();
  expect(breaks(promised ?? {}, JSON.parse(schemaText(name)), io)).toEqual([]);
});

it('every schema that berth/v1 has promised is still published', () => {
  expect(PROTOCOL.map(([name]) => name)).toEqual(expect.arrayContaining([...promisedSchemas().keys()]));
});

const text = { type: 'string' };

it.each<[change: string, broken: string, before: Schema, after: Schema]>([
  ['a new optional field', 'nothing', { properties: {} }, { properties: { a: text } }],
  ['a new required field', 'input', { properties: {} }, { properties: { a: text }, required: ['a'] }],
  ['a field that becomes optional', 'output', { required: ['a', 'b'] }, { required: ['a'] }],
  ['a field that goes', 'input and output', { properties: { a: text } }, { properties: {} }],
  ['another type in a list', 'input and output', { items: text }, { items: { type: 'integer' } }],
  ['another default', 'input and output', { default: 50 }, { default: 40 }],
  ['a new value', 'output', { enum: ['a'] }, { enum: ['a', 'b'] }],
  ['a new alternative', 'output', { oneOf: [text] }, { oneOf: [{ type: 'null' }, text] }],
  ['a first alternative', 'output', text, { anyOf: [{ type: 'null' }, text] }],
  ['alternatives without the old type', 'input and output', text, { anyOf: [{ type: 'null' }] }],
  ['a lower maximum', 'input', { maxItems: 9 }, { maxItems: 8 }],
  ['a higher minimum', 'input', { minimum: 0 }, { minimum: 1 }],
  ['a new pattern', 'input', text, { ...text, pattern: 'a' }],
])('%s breaks %s', (_change, broken, before, after) => {
  const directions = (['input', 'output'] as const).filter((io) => breaks(before, after, io).length > 0);
  expect(directions.join(' and ') || 'nothing').toBe(broken);
});
