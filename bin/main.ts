import type { Io } from '../lib/cli/frame/io.ts';
import { runTool, type Tool } from '../lib/cli/frame/tools.ts';
import manifest from '../package.json' with { type: 'json' };

/** `berth`: the command for operators of a cluster. */

// The SDK's warning about the version of Node is for developers of Berth, not for users of the command.
process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED = 'true';

// The reader of a pipe may close it early, as `head` does.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code === 'EPIPE') process.exit(0);
  throw error;
});

/** Each loads its code only when it runs, so that the other commands start fast. */
const tools: readonly Tool[] = [
  {
    name: 'up',
    summary: 'start Berth on this machine, without an AWS account',
    command: async () => (await import('../local/up.ts')).upCommand('up'),
    run: async (argv) => (await import('../local/up.ts')).up(argv, 'berth up'),
  },
  {
    name: 'demo',
    summary: 'watch nodes sleep and wake in a simulation on this machine',
    command: async () => (await import('../demo/options.ts')).demoCommand('demo'),
    run: async (argv) => (await import('../demo/demo-command.ts')).demoCommand(argv, 'berth demo'),
  },
  {
    name: 'init',
    summary: 'write a CDK app or a Terraform module that deploys Berth',
    command: async () => (await import('./init.ts')).initCommand('init'),
    run: async (argv) => (await import('./init.ts')).init(argv),
  },
];

async function operate(argv: readonly string[]): Promise<number> {
  const { run } = await import('../lib/cli/program.ts');
  const io: Io = {
    out: (text) => process.stdout.write(text),
    err: (text) => process.stderr.write(text),
    input: process.stdin,
    env: process.env,
    terminal: process.stderr.isTTY ? process.stderr : undefined,
    screen: process.stdout.isTTY ? process.stdout : undefined,
  };
  return run(argv, io, {
    version: manifest.version,
    tools,
    migrateDirectory: async (path, options) =>
      (await import('../local/migrate-directory.ts')).migrateDirectory(path, options),
  });
}

const words = process.argv.slice(2);

/** The launcher waits for it, since the bundle is CommonJS, which has no `await` at its top level. */
export const ended: Promise<void> = (runTool(tools, words) ?? operate(words)).then((status) => {
  process.exitCode = status;
});
