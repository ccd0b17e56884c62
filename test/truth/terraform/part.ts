import { join } from 'node:path';
import type { Tool } from '../../support/tools.ts';
import { type CondaPackage, type CondaProgram, installedPackage, located } from '../conda.ts';
import type { Part } from '../part.ts';
import { installedPrograms, PYTHON } from '../python.ts';

const TOFU: CondaProgram = { program: 'tofu', package: 'opentofu', version: '1.11.5' };
const PROVIDER: CondaPackage = { package: 'terraform-provider-aws', version: '6.46.0' };
const ARCHIVE: CondaPackage = { package: 'terraform-provider-archive', version: '2.8.0' };
const MICROMAMBA: Tool = { name: 'micromamba', proof: ['micromamba', '--version'] };
const AWS_CLI: Tool = { name: 'AWS CLI (Debian: awscli)', proof: ['aws', '--version'] };

/**
 * The module of `berth init --terraform`, applied by OpenTofu to ministack. The tests start the emulators themselves,
 * because the deployed function must reach their simulated cluster.
 */
export const part: Part = {
  name: 'terraform',
  beside: `OpenTofu ${TOFU.version} with the AWS provider ${PROVIDER.version}, on ministack`,
  needs: [PYTHON, MICROMAMBA, AWS_CLI],
  // The provider unpacks to more than a gigabyte.
  isLarge: true,
  async start(progress) {
    const programs = await installedPrograms(progress);
    const env = {
      TRUTH_PROGRAMS: programs,
      TRUTH_PYTHON: join(programs, 'python'),
      TRUTH_TOFU: await located(TOFU, progress),
      TRUTH_PROVIDER_AWS: await installedPackage(PROVIDER, progress),
      TRUTH_PROVIDER_ARCHIVE: await installedPackage(ARCHIVE, progress),
    };
    return { env, stop: async () => undefined };
  },
};
