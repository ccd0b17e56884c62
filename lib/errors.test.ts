import { describe, expect, it } from 'vitest';
import { BerthError, BugError, CallError, ConflictError, isStoreError, PermanentError, RetryError } from './errors.ts';

const ERRORS = [
  new RetryError('r'),
  new ConflictError('c'),
  new PermanentError('p'),
  new BugError('b'),
  new CallError('denied', '403', 'd'),
];

describe('instanceof', () => {
  it.each(ERRORS)('is true for a $name only with its own class and the base class', (error) => {
    const classes = [RetryError, ConflictError, PermanentError, BugError, CallError];
    expect(classes.filter((type) => error instanceof type).map(({ brand }) => brand)).toEqual([error.name]);
    expect(error).toBeInstanceOf(BerthError);
    expect(error).toBeInstanceOf(Error);
  });

  it('recognises the errors of another copy of the package', async () => {
    const copy: typeof import('./errors.ts') = await import(new URL('errors.ts?copy', import.meta.url).href);
    expect(copy.RetryError).not.toBe(RetryError);
    const error = new copy.RetryError('busy', { afterMs: 5 });
    expect(error instanceof RetryError && error.afterMs).toBe(5);
    expect(error).not.toBeInstanceOf(ConflictError);
    expect(isStoreError(error)).toBe(true);
  });

  it('compares a class without a brand of its own by identity', () => {
    class OtherError extends RetryError {}
    expect(new OtherError('x')).toBeInstanceOf(RetryError);
    expect(new OtherError('x')).toBeInstanceOf(OtherError);
    expect(new RetryError('x')).not.toBeInstanceOf(OtherError);
  });

  it.each([undefined, null, 1, 'RetryError', {}, Object.create(null), { name: 'RetryError' }])(
    'is false for %j',
    (value) => {
      expect(value instanceof RetryError).toBe(false);
    },
  );
});

it('isStoreError is true for the four errors of a store and false for a CallError', () => {
  expect(ERRORS.map(isStoreError)).toEqual([true, true, true, true, false]);
});
