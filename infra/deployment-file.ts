import { basename, resolve } from 'node:path';
import { BadInputError, fileBytes, whyUnreadable } from '../lib/input/bytes.ts';
import { type InputDocument, onlyDocumentIn, withLines } from '../lib/input/documents.ts';
import { FILE_KINDS } from '../lib/input/limits.ts';
import { type ClusterSettings, clusterIdOf } from '../lib/node-scaler/clusters/cluster-settings.ts';
import { withoutOptionalNulls } from '../lib/nulls.ts';
import { type Deployment, deploymentOf, deploymentSchema } from './deployment.ts';
import { fromProjectRoot } from './project-root.ts';
import { SettingsError } from './rules.ts';

/** The file with the settings of the deployment. Another one is chosen with `-c settings=FILE`. */
export const DEPLOYMENT_FILE = 'berth.json';

/**
 * Reads the settings of a deployment.
 *
 * @param file path of another file than `berth.json`. It must have another prefix: two files for the same stacks would
 * remove from them in turns what the other one has. It must name other clusters, too.
 * @param own path of `berth.json`
 * @throws SettingsError
 */
export function readDeployment(file?: string, own = fromProjectRoot(DEPLOYMENT_FILE)): Deployment {
  if (file === undefined || resolve(file) === own) return deploymentIn(own);
  const deployment = deploymentIn(resolve(file));
  const { prefix, clusters } = deploymentIn(own);
  const shared = deployment.clusters.filter((cluster) => clusters.some((other) => isSame(cluster, other)));
  if (shared.length > 0) {
    throw new SettingsError([
      `${file} names ${shared.map(clusterIdOf).join(', ')}, as ${DEPLOYMENT_FILE} does: two node scalers would ` +
        'work against each other in one cluster. List each cluster in only one of the files',
    ]);
  }
  // IAM does not tell upper from lower case, so the role of the node scaler would exist already.
  if (deployment.prefix.toLowerCase() !== prefix.toLowerCase()) return deployment;
  throw new SettingsError([
    `${file} has the prefix ${deployment.prefix}, and ${DEPLOYMENT_FILE} has ${prefix}: each would remove what only the other ` +
      'one names, or find its names taken. Give it a prefix that differs in more than case, or merge the two files',
  ]);
}

/**
 * Compares the clusters' ids and the accounts of their roles. The deployment's own account is not known here, so a
 * cluster with a role never equals one without.
 */
function isSame(one: ClusterSettings, other: ClusterSettings): boolean {
  const [account, otherAccount] = [one, other].map(({ roleArn }) => roleArn?.split(':')[4]);
  return clusterIdOf(one) === clusterIdOf(other) && account === otherAccount;
}

function deploymentIn(path: string): Deployment {
  const name = basename(path);
  const document = documentIn(path, name);
  const read = deploymentOf(withoutOptionalNulls(deploymentSchema, document.value));
  if ('deployment' in read) return read.deployment;
  throw new SettingsError(
    withLines(document, read.problems).map(
      (problem) => `${name}: ${problem.path === '' ? '' : `${problem.path}: `}${problem.message}`,
    ),
  );
}

function documentIn(path: string, name: string): InputDocument {
  try {
    return onlyDocumentIn(fileBytes(path, FILE_KINDS.settings.bytes, name), name, FILE_KINDS.settings);
  } catch (cause) {
    if (cause instanceof BadInputError) throw new SettingsError([cause.message], { cause });
    throw new SettingsError(
      [`${name} cannot be read: ${whyUnreadable(cause)} (${path}). A file with {} uses all defaults`],
      { cause },
    );
  }
}
