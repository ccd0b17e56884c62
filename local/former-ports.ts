import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import * as z from 'zod/mini';

/** An engine with a data directory takes its former ports, so that running programs find it again after a restart. */

const port = z.optional(z.int().check(z.gte(1), z.lte(65_535)));
const portsSchema = z.object({
  dynamodb: port,
  sqs: port,
  lambda: port,
  eks: port,
  autoScaling: port,
  kubernetes: port,
});

export type Ports = z.output<typeof portsSchema>;

/** Those of a cluster are left out if none is simulated. */
type Urls = { readonly [server in keyof Ports]?: string };

const SERVERS = Object.keys(portsSchema.shape) as (keyof Ports)[];

/** The ports of the directory's last engine. Undefined if there was none. An unreadable file is reported, and has no ports. */
export function readFormerPorts(file: string, report: (problem: string) => void): Ports | undefined {
  if (!existsSync(file)) return undefined;
  try {
    return portsSchema.parse(JSON.parse(readFileSync(file, 'utf8')));
  } catch {
    report(`${file} cannot be read, so the engine takes new ports`);
    return {};
  }
}

/** Stores the ports of `urls` for the next engine. Returns true if they differ from the `former` ones. */
export function storePorts(file: string, urls: Urls, former: Ports | undefined): boolean {
  const ports = SERVERS.map((name) => [name, Number(URL.parse(urls[name] ?? '')?.port) || undefined] as const);
  writeFileSync(file, `${JSON.stringify(Object.fromEntries(ports))}\n`);
  return former !== undefined && ports.some(([name, port]) => former[name] !== port);
}
