/** What the store and the client need of the scheduler's stored state. */
export { type Blocked, blockedSchema, recordSchema, type SchedulerRecord } from './state/record.ts';
