import { type MountingService, readLeftData } from '../../client/agent-groups/kept-machines.ts';
import { checkedPool } from '../../client/names.ts';
import { volumeText } from '../../model/volume-copies.ts';
import { oneLine } from '../../schema.ts';
import { shellWord, withPrefix } from '../../text.ts';
import type { CommandRun, CommonOptions } from '../frame/context.ts';

/**
 * Before services are removed, says which machines of agent groups stay for their data, and how to free them.
 * @param applied the services that the same command applies
 */
export async function warnOfKeptMachines(
  { connection, io }: Pick<CommandRun, 'connection' | 'io'>,
  serviceIds: readonly string[],
  { pool, prefix }: CommonOptions & { readonly pool: string },
  applied: readonly MountingService[] = [],
): Promise<void> {
  for (const { group, nodeId, name } of await readLeftData(connection, checkedPool(pool), serviceIds, applied)) {
    const forget = withPrefix(`berth volume forget ${shellWord(name)} --node ${nodeId} --pool ${pool}`, prefix);
    const warning = `after the removal, agent group ${group} keeps the machine ${nodeId} for the ${volumeText(name)}, and it is billed. To give up that data and free the machine, run: ${forget}`;
    io.err(`warning: ${oneLine(warning, 2_000)}\n`);
  }
}
