import type { Command } from 'commander';
import { NO_REJECTIONS } from '../../client/answers/events/events-table.ts';
import { explainNode } from '../../client/answers/why/why-node.ts';
import { explainService } from '../../client/answers/why/why-service.ts';
import { type Explanation, type NodeDetails, NodeNotFoundError, PoolNotFoundError } from '../../client/index.ts';
import type { PoolName } from '../../ids.ts';
import { holderName, holderOf } from '../../model/claims.ts';
import { slotNameOf } from '../../model/task.ts';
import { oneLine } from '../../schema.ts';
import { whyWithPrefix } from '../../text.ts';
import { type Cli, type CommandRun, commandOf } from '../frame/context.ts';
import { NotThereError } from '../frame/io.ts';
import { chosenPool, type PoolOptions, poolAndName, poolOption } from '../frame/pool-choice.ts';
import { table, time } from '../frame/table.ts';
import { nodeGroupHint } from '../scaler/why-group.ts';

interface WhyOptions extends PoolOptions {
  readonly service?: true;
}

/** `berth why`. */
export function whyCommand(cli: Cli): Command {
  return commandOf('why', 'say why a node takes no tasks or rejects plans, or why a service or a slot does not run')
    .usage('[options] [pool] <name>')
    .argument('<pool>', 'the pool; may be left out')
    .argument('[name]', 'a node, a service, a slot such as web#3, or an agent group')
    .addOption(poolOption())
    .option('--service', 'the name is that of a service, although a node has it too')
    .action((first: string, second: string | undefined, options: WhyOptions) =>
      cli.run(options, async (run) => {
        const [named, name] = poolAndName(first, second);
        try {
          const pool = (await chosenPool(run, options, named)) as PoolName;
          const asked = { pool, name, prefix: options.prefix };
          const mayBeNode = !options.service && !/[#@]/.test(name);
          if (!(mayBeNode && (await whyNode(run, asked)))) await whyService(run, asked, mayBeNode);
        } catch (error) {
          const isUnknown = error instanceof PoolNotFoundError || error instanceof NotThereError;
          const hint = isUnknown ? await nodeGroupHint(run) : undefined;
          throw isUnknown && hint ? new NotThereError(`${error.message}\n${hint}`, { cause: error }) : error;
        }
        return undefined;
      }),
    );
}

interface Asked {
  readonly pool: PoolName;
  readonly name: string;
  readonly prefix: string | undefined;
}

/** False if there is no such node. */
async function whyNode({ berth, connection, print }: CommandRun, { pool, name, prefix }: Asked): Promise<boolean> {
  let details: NodeDetails;
  try {
    details = await berth.node(pool, name);
  } catch (error) {
    if (error instanceof NodeNotFoundError) return false;
    throw error;
  }
  const { schedulable, rejections, events, account } = details;
  const explanation = whyWithPrefix(await explainNode(connection, pool, account.nodeId, details), prefix);
  const { well, says, next } = explanation;
  print({ schedulable, rejections, events, well, says, next }, () => textOf(explanation, nodeTables(details)));
  return true;
}

async function whyService({ berth, connection, print }: CommandRun, { pool, name, prefix }: Asked, mayBeNode: boolean) {
  const answer = await explainService({ connection, worker: berth }, pool, name);
  const explanation = whyWithPrefix(answer.explanation, prefix);
  if (!answer.known && mayBeNode) {
    throw new NotThereError(
      `there is no node ${name} in pool ${pool}, and no such service; correct the name (berth node list, berth service list), or check that your worker sends a plan for it${explanation.says.includes(NO_REJECTIONS) ? `\n${NO_REJECTIONS}` : ''}`,
    );
  }
  const rows = explanation.rejections.map(({ at, code, planId, message }) => [time(at), code, planId, message]);
  print(explanation, () => textOf(explanation, [table(['time', 'code', 'plan', 'rejection'], rows, '')]));
}

function textOf({ says, next }: Explanation, tables: readonly string[]): string {
  const lines = (texts: readonly string[], start = '') => texts.map((text) => start + oneLine(text, 2_000)).join('\n');
  return [lines(says), lines(next, 'next: '), ...tables].filter(Boolean).join('\n\n');
}

function nodeTables({ rejections: { codes, latest }, events, tasks }: NodeDetails): string[] {
  const slots = new Map(tasks.map((task) => [holderOf(task), `${task.taskId} (${slotNameOf(task)})`]));
  const rows = latest.map(({ at, code, planId, evalId, serviceId, holder }) => [
    time(at),
    code,
    planId,
    evalId ?? '-',
    serviceId || '-',
    holder === undefined ? '-' : (slots.get(holder) ?? holderName(holder)),
  ]);
  return [
    table(
      ['code', 'rejections'],
      codes.toSorted((a, b) => b.count - a.count).map(({ code, count }) => [code, count]),
      '',
    ),
    table(['time', 'code', 'plan', 'evaluation', 'service', 'held by'], rows, ''),
    table(
      ['time', 'event'],
      events.map(({ at, message }) => [time(at), message]),
      '',
    ),
  ];
}
