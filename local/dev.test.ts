import { expect, test } from 'vitest';
import { withoutEchoes } from './dev.ts';

test('a problem that all agents meet is told once', () => {
  const told: string[] = [];
  const warn = withoutEchoes((node, line) => told.push(`${node}: ${line}`));
  for (const node of ['a', 'b', 'c']) warn(node, 'no Docker');
  warn('b', 'no disk');
  expect(told).toEqual(['a: no Docker', 'b: no disk']);
});
