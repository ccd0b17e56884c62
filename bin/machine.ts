#!/usr/bin/env node
import { Command } from 'commander';
import { agentCommands } from '../lib/cli/agent/agent-commands.ts';
import { everyCommand } from '../lib/cli/frame/command-tree.ts';
import { cliOf } from '../lib/cli/frame/context.ts';
import { failureOf } from '../lib/cli/frame/failure.ts';
import { readableIo } from '../lib/cli/frame/io.ts';

/** `berth` on a machine of `BerthAgents`. It has only `berth agent`, so that a change to another command replaces no machine. */

process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED = 'true';

const io = readableIo({
  out: (text) => process.stdout.write(text),
  err: (text) => process.stderr.write(text),
  input: process.stdin,
  env: process.env,
});
const cli = cliOf(io, (status) => {
  process.exitCode = status;
});
const program = new Command('berth').description("Runs this machine's tasks.").addCommand(agentCommands(cli));
for (const command of everyCommand(program)) command.exitOverride();

try {
  await program.parseAsync();
} catch (error) {
  const { message, status } = failureOf(error);
  if (message !== '') io.err(`berth: ${message}\n`);
  process.exitCode = status;
}
