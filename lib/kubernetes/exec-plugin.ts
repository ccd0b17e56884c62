import { spawn } from 'node:child_process';
import * as z from 'zod/mini';
import { CallError } from '../errors.ts';
import type { BearerToken } from './api.ts';
import type { Endpoint } from './exchange.ts';

/**
 * Runs the `exec` credential plugins of a kubeconfig (client.authentication.k8s.io). No Lambda function loads this
 * module.
 */

export interface ExecPlugin {
  readonly apiVersion: string;
  /** A name to look for in PATH, or an absolute path. No shell reads it. */
  readonly command: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly installHint: string | undefined;
  readonly interactiveMode: 'Never' | 'IfAvailable' | 'Always';
  /** Undefined unless the plugin asks for it with `provideClusterInfo`. */
  readonly cluster: object | undefined;
}

/** What a plugin gets from the command that runs it. */
export interface PluginHost {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Shows the plugin's standard error, which has its prompts and its reasons for a failure. */
  readonly err: (text: string) => void;
  /** True if the standard input of this process is a terminal. */
  readonly hasTerminal: boolean;
  /** Default: long enough for a login in a browser. */
  readonly timeoutMs?: number;
}

const TIMEOUT_MS = 5 * 60_000;
const OUTPUT_BYTES = 1024 * 1024;

const credentialSchema = z.object({
  apiVersion: z.string(),
  kind: z.literal('ExecCredential'),
  status: z.object({
    token: z.nullish(z.string().check(z.regex(/^[ -~]*$/))),
    clientCertificateData: z.nullish(z.string()),
    clientKeyData: z.nullish(z.string()),
    expirationTimestamp: z.nullish(z.iso.datetime({ offset: true })),
  }),
});
type Credential = z.output<typeof credentialSchema>['status'];

/**
 * Runs the plugin. It runs again when its token has expired or is rejected; a certificate is kept for the connection.
 * Throws CallError, which quotes neither arguments, variables nor output, since each may hold a secret.
 */
export async function pluginCredentials(
  plugin: ExecPlugin,
  host: PluginHost,
): Promise<{ readonly token: BearerToken | undefined; readonly client: Endpoint['client'] }> {
  const fetchCredential = async () => credentialIn(await outputOf(plugin, host), plugin);
  let latest = fetchCredential();
  const { token, clientCertificateData: cert, clientKeyData: key } = await latest;
  const refreshTokenIf = async (isStale: (credential: Credential) => boolean): Promise<string> => {
    const seen = latest;
    // Concurrent requests share one run of the plugin.
    if (isStale(await seen) && latest === seen) latest = fetchCredential();
    return (await latest).token ?? '';
  };
  const bearer: BearerToken = {
    get: () => refreshTokenIf(({ expirationTimestamp: end }) => Date.parse(end ?? '') <= Date.now()),
    async renew(rejected) {
      const next = await refreshTokenIf((credential) => credential.token === rejected);
      return next === rejected ? undefined : next;
    },
  };
  return { token: token ? bearer : undefined, client: cert && key ? { cert, key } : undefined };
}

function failure({ command }: ExecPlugin, what: string): CallError {
  return new CallError('rejected', 'CredentialPlugin', `the command ${command} of the kubeconfig ${what}`);
}

function outputOf(plugin: ExecPlugin, host: PluginHost): Promise<string> {
  const { apiVersion, command, args, cluster, interactiveMode, installHint } = plugin;
  const { timeoutMs = TIMEOUT_MS } = host;
  const interactive = host.hasTerminal && interactiveMode !== 'Never';
  if (interactiveMode === 'Always' && !interactive) {
    throw failure(plugin, 'has interactiveMode Always, but standard input is not a terminal');
  }
  const info = JSON.stringify({ apiVersion, kind: 'ExecCredential', spec: { interactive, cluster } });
  const env = { ...host.env, ...plugin.env, KUBERNETES_EXEC_INFO: info };
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { env, stdio: [interactive ? 'inherit' : 'ignore', 'pipe', 'pipe'] });
    const fail = (what: string) => {
      clearTimeout(timer);
      child.kill('SIGKILL');
      // A child of the plugin may still hold the pipes.
      child.stdout.destroy();
      child.stderr.destroy();
      reject(failure(plugin, what));
    };
    const timer = setTimeout(() => fail(`did not finish within ${timeoutMs / 1000} s`), timeoutMs);
    let output = '';
    child.stdout.setEncoding('utf8').on('data', (part: string) => {
      output += part;
      if (output.length > OUTPUT_BYTES) fail('prints more than 1 MiB: expected one ExecCredential');
    });
    child.stderr.setEncoding('utf8').on('data', host.err);
    child.on('error', ({ code }: NodeJS.ErrnoException) =>
      fail(
        code === 'ENOENT' ? `was not found: ${installHint ?? 'install it, or correct PATH'}` : `cannot run: ${code}`,
      ),
    );
    child.on('close', (status, signal) => {
      clearTimeout(timer);
      if (status === 0) resolve(output);
      else reject(failure(plugin, `exited with ${signal ?? `status ${status}`}: kubectl needs it too, so try that`));
    });
  });
}

/** Returns undefined for invalid JSON. The parser's error is dropped, because it could quote a credential. */
function parsedJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function credentialIn(output: string, plugin: ExecPlugin): Credential {
  const value = parsedJson(output);
  if (value === undefined) throw failure(plugin, 'printed no JSON: expected an ExecCredential, as with --output json');
  const read = credentialSchema.safeParse(value);
  if (!read.success) {
    const fields = read.error.issues.map(({ path }) => path.join('.') || 'the object');
    throw failure(plugin, `did not print a valid ExecCredential: missing or invalid fields: ${fields.join(', ')}`);
  }
  const { apiVersion, status } = read.data;
  if (apiVersion !== plugin.apiVersion) {
    throw failure(plugin, `returned a version other than ${plugin.apiVersion}: update it, or exec.apiVersion`);
  }
  const { token, clientCertificateData: cert, clientKeyData: key } = status;
  if (Boolean(cert) === Boolean(key) && (token || cert)) return status;
  throw failure(plugin, 'printed neither a token nor a certificate with its key');
}
