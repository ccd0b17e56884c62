import { describe, expect, it } from 'vitest';
import { cronTimes } from '../../cron/croner.ts';
import { readSpec } from './spec.ts';

const override = (name: string) => ({
  name,
  start: '2027-03-01T08:00:00Z',
  end: '2027-03-03T08:00:00Z',
  replicas: 4,
});
const read = (...names: string[]) =>
  readSpec({ replicas: 1, provider: 'minikube', overrides: names.map(override) }, cronTimes);

describe('the names of overrides', () => {
  it('may differ', () => {
    expect(read('launch', 'finals')).toHaveProperty('spec');
  });

  it('are rejected if one is repeated, with the path of the second', () => {
    expect(read('launch', 'finals', 'launch')).toMatchObject({
      problems: [{ path: 'spec.overrides[2].name', message: 'expected a unique name, got "launch" again' }],
    });
  });
});
