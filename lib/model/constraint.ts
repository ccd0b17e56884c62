import type * as z from 'zod/mini';
import { objectOf, oneOf, text } from '../schema.ts';
import { BOUNDS } from '../settings/settings.ts';

/** `key` is `node.id`, or the name of a label of the node. A missing label satisfies only `!=`. */
export const constraintSchema = objectOf({
  key: text(1, BOUNDS.labelLength),
  is: oneOf(['==', '!=']),
  value: text(0, BOUNDS.labelLength),
});
export type Constraint = z.output<typeof constraintSchema>;

export const MAX_CONSTRAINTS = 64;
