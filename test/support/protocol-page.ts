import { readFileSync } from 'node:fs';
import type { ServiceRequest } from '../../sim/iam/permissions.ts';

const read = (name: string): string => readFileSync(new URL(`../../docs/${name}`, import.meta.url), 'utf8');
const TABLES_PAGE = read('reference/tables.md');
const [WORKERS_PART = '', AGENTS_PART = ''] = TABLES_PAGE.split('## Reading the tasks of a node');

/** Both pages of the protocol. */
export const PROTOCOL_PAGE = read('protocol.md') + TABLES_PAGE;

/** The part of docs/reference/tables.md that has the requests of an agent. */
export const AGENT_READS = AGENTS_PART;

/** The requests of a worker that docs/reference/tables.md spells out, in its order. Tables have no prefix, as in the beds of tests. */
export function documentedReads(): ServiceRequest[] {
  const blocks = [...WORKERS_PART.replaceAll('Berth-', '').matchAll(/```json\n(.*?)```/gs)];
  return blocks
    .flatMap(([, json = '']) => Object.entries<ServiceRequest['input']>(JSON.parse(json)))
    .map(([operation, input]) => ({ service: 'dynamodb', operation, input }));
}
