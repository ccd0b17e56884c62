import { join } from 'node:path';
import type { Part } from '../part.ts';
import { installedPrograms, PYTHON } from '../python.ts';

/** The templates of the constructs, judged by AWS's linter. It has the schemas of all resources, and needs no account. */
export const part: Part = {
  name: 'templates',
  beside: 'cfn-lint 1.64.0',
  needs: [PYTHON],
  async start(progress) {
    const programs = await installedPrograms(progress);
    return { env: { TRUTH_CFN_LINT: join(programs, 'cfn-lint') }, stop: async () => undefined };
  },
};
