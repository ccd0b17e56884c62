import { expect, it } from 'vitest';
import { problemsOfGroup } from './group-problems.ts';

it('gives each group of a troubled database its problem once, and no problem of another group', () => {
  const text = 'database shop is in trouble: RDS shows it as storage-full';
  const problems = [
    { subject: { kind: 'group', cluster: 'live', group: 'a' }, message: `Cluster live: ${text}.` },
    { subject: { kind: 'group', cluster: 'test' }, message: 'No tick has run.' },
  ] as const;
  const of = (cluster: string, group: string, troubledDatabases: string[] = []): string[] =>
    problemsOfGroup({ cluster, group, troubledDatabases }, problems);
  expect(of('live', 'a', [text])).toEqual([`Cluster live: ${text}.`]);
  expect(of('live', 'b', [text])).toEqual([text]);
  expect(of('live', 'c')).toEqual([]);
  expect(of('test', 'a')).toEqual(['No tick has run.']);
});
