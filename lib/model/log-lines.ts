import type { EpochMs } from '../time.ts';

/** What `berth logs` reads, wherever the output is kept. */

/** The variable that names the folder with the state directories of the agents of `berth up --dev`. */
export const AGENTS_DIR_ENV = 'BERTH_AGENTS_DIR';

export interface LogLine {
  /** When the line was logged. Missing if the log source stores no timestamps. */
  readonly at?: EpochMs;
  /** The slot's name, such as `web#3`, or `logs@n1` for a global service. */
  readonly slot: string;
  readonly nodeId: string;
  readonly taskId: string;
  readonly text: string;
}

/** A service, one of its slots, or one task of that slot. */
export interface LogSubject {
  readonly pool: string;
  readonly serviceId: string;
  readonly slot?: string | undefined;
  readonly taskId?: string | undefined;
}

export interface LogQuery extends LogSubject {
  /** Milliseconds since 1970. */
  readonly since: number;
  /** The maximum number of lines that the first read returns. */
  readonly tail: number;
}

/** The first call returns the last lines, and each further one those that are new. A call that throws loses none. */
export type LogReader = () => Promise<LogLine[]>;

export function lastOf<T>(all: readonly T[], count: number): T[] {
  return all.slice(Math.max(0, all.length - count));
}

const STREAM_NAME_LENGTH = 512;

/** Escapes `/` and `:` in an id for a CloudWatch log stream name. That is reversible, as no id contains `%`. */
const escaped = (id: string): string => id.replace(/[/:]/g, encodeURIComponent);

/** The beginning that the names of the subject's log streams share. */
export function streamPrefixOf({ pool, serviceId, slot, taskId }: LogSubject): string {
  const parts = [pool, serviceId, slot?.slice(serviceId.length).replace(/^#/, ''), taskId];
  return parts.map((part) => (part === undefined ? '' : `${escaped(part)}/`)).join('');
}

/** `POOL/SERVICE/SLOT/TASK/NODE`, where the slot is a number, or `@NODE` in a global service. */
export function streamNameOf(task: LogSubject & Pick<LogLine, 'slot' | 'taskId' | 'nodeId'>): string {
  return `${streamPrefixOf(task)}${escaped(task.nodeId)}`.slice(0, STREAM_NAME_LENGTH);
}

export function taskOfStream(name: string): Pick<LogLine, 'slot' | 'taskId' | 'nodeId'> {
  const parts = name.split('/').map((part) => part.replace(/%2F|%3A/g, decodeURIComponent));
  const [, serviceId = '', slot = '', taskId = '', nodeId = ''] = parts;
  return { slot: `${serviceId}${slot.startsWith('@') ? '' : '#'}${slot}`, nodeId, taskId };
}
