import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runIn } from '../../package/packed.ts';
import type { Account } from './account.ts';

/** The mirror has each provider under the address of HashiCorp's registry. OpenTofu looks under that of its own. */
const MIRRORED = 'registry.terraform.io/hashicorp';
const WANTED = 'registry.opentofu.org/hashicorp';

/** It has more default tags than an object of S3 can have. */
const PROVIDER = `provider "aws" {
  s3_use_path_style = true
  max_retries       = 5

  default_tags {
    tags = { for number in range(11) : "tag-\${number}" => "value" }
  }
}
`;

/** A root module with OpenTofu, which downloads nothing and reaches only the emulators. */
export class Tofu {
  readonly #folder: string;
  readonly #env: Record<string, string>;

  constructor(folder: string, account: Account) {
    const mirror = join(folder, '.mirror');
    const settings = join(folder, '.tofurc');
    for (const name of ['aws', 'archive']) linkProvider(mirror, name);
    writeFileSync(settings, `provider_installation {\n  filesystem_mirror {\n    path = "${mirror}"\n  }\n}\n`);
    writeFileSync(join(folder, 'provider.tf'), PROVIDER);
    const proxy = account.env.TRUTH_PROXY ?? '';
    this.#folder = folder;
    this.#env = {
      ...account.env,
      TF_CLI_CONFIG_FILE: settings,
      TF_CLI_ARGS: '-no-color',
      TF_INPUT: '0',
      CHECKPOINT_DISABLE: '1',
      HTTP_PROXY: proxy,
      HTTPS_PROXY: proxy,
      NO_PROXY: '127.0.0.1/32',
    };
  }

  /** Replaces the configuration. */
  async configure(text: string): Promise<void> {
    writeFileSync(join(this.#folder, 'main.tf'), text);
    await this.run('init');
  }

  /** Returns what the command printed. */
  run(...words: string[]): Promise<string> {
    return runIn(this.#folder, [process.env.TRUTH_TOFU ?? '', ...words], this.#env);
  }

  /** The planned changes, as `address: action`. */
  async changes(...options: string[]): Promise<string[]> {
    const planned = messagesIn(await this.run('plan', '-json', ...options)).filter(
      ({ type, change }) => type === 'planned_change' && change.action !== 'read',
    );
    return planned.map(({ change }) => `${change.resource.addr}: ${change.action}`).sort();
  }

  /** The texts of the errors or warnings of a plan. */
  async diagnostics(severity: 'error' | 'warning'): Promise<string[]> {
    const printed = await this.run('plan', '-json').catch((error) => error.cause.stdout);
    return messagesIn(printed).flatMap(({ diagnostic }) =>
      diagnostic?.severity === severity ? [`${diagnostic.summary}: ${diagnostic.detail}`] : [],
    );
  }
}

/** OpenTofu follows only links to the folders VERSION/PLATFORM. */
function linkProvider(mirror: string, name: string): void {
  const installed = join(process.env[`TRUTH_PROVIDER_${name.toUpperCase()}`] ?? '', 'plugins', MIRRORED, name);
  for (const version of readdirSync(installed)) {
    mkdirSync(join(mirror, WANTED, name, version), { recursive: true });
    for (const platform of readdirSync(join(installed, version))) {
      symlinkSync(join(installed, version, platform), join(mirror, WANTED, name, version, platform));
    }
  }
}

function messagesIn(printed: string): ReturnType<typeof JSON.parse>[] {
  return printed
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}
