import { describe, expect, it } from 'vitest';
import { explore } from '../models/interleavings.ts';
import { SEARCHES, type SizedSearch } from '../models/searches.ts';
import { drawn } from '../support/tries.ts';

/** A large search can take minutes and 3 GB. */
const ENLARGED = drawn<SizedSearch>(Object.values(SEARCHES), 0, 2);

describe.for<SizedSearch>(Object.values(SEARCHES))('every interleaving of requests keeps all invariants', (search) => {
  it.each(ENLARGED.includes(search) ? search.large : [{}])(
    `for ${search.about} (size %$)`,
    { timeout: 3_600_000 },
    (size) => {
      const { states, ends } = explore({ ...search, ...size });
      console.info(`${states} states`);
      expect(ends).toEqual(expect.arrayContaining([...search.ends]));
    },
  );
});
