import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { built } from '../lib/installation/built.ts';

/**
 * Writes the cloud assembly of the app into `directory`: the templates and bundles of the build, which are those of
 * `cdk synth`. It is a copy, so that a later build does not change the functions of an engine that runs.
 */
export async function synthesize(directory: string, { scheduler = false, machines = false } = {}): Promise<void> {
  cpSync(built('functions'), join(directory, 'functions'), { recursive: true });
  const plain = scheduler ? 'assembly-with-scheduler' : 'assembly';
  cpSync(join(built('engine'), machines ? 'assembly-with-machines' : plain), directory, { recursive: true });
}
