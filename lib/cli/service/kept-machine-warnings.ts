import { type MachineWithData, readMachinesWithData } from '../../client/agent-groups/kept-machines.ts';
import { checkedPool } from '../../client/names.ts';
import { passOver } from '../../client/passed-over.ts';
import { volumeText } from '../../model/volume-copies.ts';
import { oneLine } from '../../schema.ts';
import { shellWord, withPrefix } from '../../text.ts';
import type { CommandRun, CommonOptions } from '../frame/context.ts';

type Options = CommonOptions & { readonly pool: string };

/** Before services are removed, says which machines of agent groups stay for their data, and how to free them. */
export async function warnOfKeptMachines(
  { connection, io }: Pick<CommandRun, 'connection' | 'io'>,
  serviceIds: readonly string[],
  options: Options,
): Promise<void> {
  // A damaged record must not keep a service from being removed.
  const machines = await readMachinesWithData(connection, checkedPool(options.pool), serviceIds).catch(
    passOver(connection, 'it is not known which machines an agent group keeps for their data'),
  );
  for (const warning of (machines ?? []).flatMap((machine) => warningsOf(machine, options)))
    io.err(`warning: ${oneLine(warning, 2_000)}\n`);
}

function warningsOf({ group, nodeId, kept, unrecorded }: MachineWithData, { pool, prefix }: Options): string[] {
  const forget = (name: string): string =>
    withPrefix(`berth volume forget ${shellWord(name)} --node ${nodeId} --pool ${pool}`, prefix);
  const hold = withPrefix(`berth scaler hold ${nodeId}`, prefix);
  return [
    ...kept.map(
      (name) =>
        `after the removal, agent group ${group} keeps the machine ${nodeId} for the ${volumeText(name)}, and it is billed. To give up that data and free the machine, run: ${forget(name)}`,
    ),
    ...unrecorded.map(
      (path) =>
        `the node scaler has not recorded the bind mount ${path} yet, so after the removal, agent group ${group} deletes that data with the machine ${nodeId}. To keep the machine, run now: ${hold}`,
    ),
  ];
}
