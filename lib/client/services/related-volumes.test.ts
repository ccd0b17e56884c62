import { expect, it } from 'vitest';
import { checkedServices } from './spec.ts';

const service = (serviceId: string, volumes: string[], more: object = {}) => ({
  serviceId,
  template: {
    image: 'app',
    mounts: volumes.map((source, at) => ({ type: 'volume' as const, source, target: `/${at}` })),
  },
  ...more,
});
const relatedOf = (...services: ReturnType<typeof service>[]) =>
  checkedServices(services).map(({ relatedVolumes }) => relatedVolumes);

it('relates the volumes that a chain of services connects, in any order', () => {
  const chain = [service('a', ['x']), service('d', ['z', 'y']), service('b', ['w', 'x']), service('c', ['w', 'y'])];
  expect(relatedOf(...chain, service('alone', ['own']), service('plain', []))).toEqual([
    ['w', 'y', 'z'],
    ['w', 'x'],
    ['y', 'z'],
    ['x', 'z'],
    undefined,
    undefined,
  ]);
});

it.each([{ movable: true }, { mode: 'global' }])('relates nothing through a service with %o', (more) => {
  const services = [service('db', ['data']), service('web', ['files']), service('backup', ['data', 'files'], more)];
  expect(relatedOf(...services)).toEqual([undefined, undefined, undefined]);
});

it("names the volumes of another service's first replica", () => {
  const db = service('db', ['{{.Service.Name}}-{{.Task.Slot}}', 'dumps']);
  expect(relatedOf(db, service('upload', ['dumps']))).toEqual([undefined, ['db-1']]);
});

it('keeps the lists of a whole stack when a part of it is applied', () => {
  const [a, b] = checkedServices([service('a', ['x']), service('b', ['x', 'y']), service('c', ['y', 'z'])]);
  expect(checkedServices([a, b] as never).map(({ relatedVolumes }) => relatedVolumes)).toEqual([['y', 'z'], ['z']]);
});

it('lists no more volumes than it accepts', () => {
  const many = Array.from({ length: 40 }, (_, at) => service(`s${at}`, ['common', `own${at}`]));
  expect(checkedServices(checkedServices(many))[0]?.relatedVolumes).toHaveLength(32);
});
