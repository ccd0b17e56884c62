import * as z from 'zod/mini';
import { serviceId } from '../ids.ts';

/** What the scheduler remembers of a service between evaluations. Only it writes this. */
export const recordSchema = z.object({
  /** Grows with every write. */
  version: z.int(),
});
export type SchedulerRecord = z.output<typeof recordSchema>;

/** The slots of a service that have no node, and why. */
export const blockedSchema = z.object({ serviceId });
export type Blocked = z.output<typeof blockedSchema>;
