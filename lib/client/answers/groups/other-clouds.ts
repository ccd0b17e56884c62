import { execFile } from 'node:child_process';
import { CallError } from '../../../errors.ts';
import type { KubernetesApi } from '../../../kubernetes/api.ts';
import { type ClusterSettings, clusterIdOf, isOnEks } from '../../../node-scaler/clusters/cluster-settings.ts';
import { reachOutsideEks } from '../../../providers/clouds/reach.ts';
import type { TokenSource } from '../../../providers/clouds/tokens.ts';
import { oneLine } from '../../../schema.ts';
import { CLUSTERS_ENV } from '../../../store/tables.ts';
import { systemClock } from '../../../time.ts';
import type { Env } from '../../connection.ts';

/** Reaches clusters outside EKS as the person who runs the command: never by the role or the secret of the function. */

const TOOL_MS = 60_000;

export interface UserConnection {
  /** The settings of the command, and the environment of the programs that it starts. */
  readonly env: Env;
  readonly toolEnv: Env;
  /** True if the pools' providers are asked too. */
  readonly withGroups: boolean;
  /** Connects by the kubeconfig. Undefined: none is given. */
  readonly byKubeconfig: (() => Promise<KubernetesApi>) | undefined;
  readonly onRequest: (() => void) | undefined;
}

/** Throws a CallError that says what the command lacks. */
export async function reachAsUser(
  settings: ClusterSettings,
  connection: UserConnection,
): ReturnType<typeof reachOutsideEks> {
  const { env, toolEnv, withGroups, byKubeconfig, onRequest } = connection;
  const id = clusterIdOf(settings);
  // Such settings were made from the id of the cluster alone.
  if (isOnEks(settings) && (withGroups || byKubeconfig === undefined)) {
    const other = withGroups ? '' : ', or add --kubeconfig FILE';
    const message = `${id} is outside EKS, and its settings are not known here: set ${CLUSTERS_ENV} to the stack output Clusters${other}`;
    throw new CallError('rejected', 'SettingsUnknown', message);
  }
  if (settings.kubernetes !== undefined && byKubeconfig === undefined) {
    const message = `the token for ${id} is available only to the node scaler: add --kubeconfig FILE`;
    throw new CallError('rejected', 'NoKubeconfig', message);
  }
  const identity = ownTokens(settings, toolEnv);
  return reachOutsideEks({ settings, identity, env, clock: systemClock, api: await byKubeconfig?.(), onRequest });
}

/** The tokens of the account that `gcloud` or `az` is logged in with. */
function ownTokens({ aks }: ClusterSettings, env: Env): TokenSource {
  return async (audience) => {
    const ofAzure = ['--resource', audience, '--query', 'accessToken', '--output', 'tsv'];
    const token = await (aks === undefined
      ? tokenBy('gcloud', ['auth', 'print-access-token'], 'gcloud auth login', env)
      : tokenBy('az', ['account', 'get-access-token', '--tenant', aks.tenant, ...ofAzure], 'az login', env));
    // Its end is not known. A token that is rejected is asked for again.
    return { token, seconds: 3600 };
  };
}

/** No error quotes the standard output. */
function tokenBy(tool: string, args: readonly string[], login: string, env: Env): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(tool, args, { env, timeout: TOOL_MS }, (error, out, err) => {
      const token = out.trim();
      if (error === null && /^[!-~]+$/.test(token)) return resolve(token);
      const why = error?.code === 'ENOENT' ? 'it is not installed' : oneLine(err.trim() || 'it gave no reason', 300);
      reject(new CallError('denied', 'NoToken', `${tool} did not return a token (${why}): run \`${login}\``));
    });
  });
}
