import type { NodeId } from '../../ids.ts';
import type { Pool } from '../../model/pool.ts';
import { readUnheard } from '../../store/hearing-item.ts';
import type { Connection } from '../connection.ts';
import { systemTime } from '../system-time.ts';
import { retrying } from './retrying.ts';

/** The nodes whose agents are overdue, but which stay `ready` because too much of the pool is silent. */
export async function unheardNodes(connection: Connection, { pool, settings }: Pool): Promise<readonly NodeId[]> {
  if (settings.heartbeatSeconds === undefined) return [];
  return retrying(() => readUnheard(connection, pool, systemTime(connection)));
}
