import { manifestText } from '../../lib/installation/manifests.ts';
import { shown } from '../../lib/schema.ts';
import { InitError } from './init-error.ts';
import { sharedProps, snsImport } from './shared-parts.ts';

/** The files and the steps of an app for a node group that another tool has made. */

/** @throws InitError if a name is missing, or EKS would not accept it */
export function eksFiles(
  cluster: string | undefined,
  nodegroup: string | undefined,
  notify?: string,
): Record<string, string> {
  const app = appOf(nameOf('--eks', cluster, 100), notify);
  const object = objectOf(nameOf('--nodegroup', nodegroup, 63));
  return { 'app.ts': app, 'berth.yaml': object };
}

function nameOf(option: string, name: string | undefined, most: number): string {
  if (name === undefined) throw new InitError(`${option} is missing: specify both --eks CLUSTER and --nodegroup NAME`);
  if (/^[0-9A-Za-z][\w-]*$/.test(name) && name.length <= most) return name;
  throw new InitError(
    `${option}: expected only the name, with 1 to ${most} letters, digits, - and _, beginning with a letter or digit, got ${shown(name)}`,
  );
}

function appOf(cluster: string, notify: string | undefined): string {
  return `import { App, CfnOutput, Stack } from 'aws-cdk-lib';
${snsImport(notify)}import { BerthControlPlane } from 'berth/cdk';

const app = new App();
// Deploy it to the account and region of the cluster.
const stack = new Stack(app, 'Berth');

const berth = new BerthControlPlane(stack, 'ControlPlane', {
  // The first part of every name. Never change it: a new one makes an empty Berth.
  prefix: 'Berth',
  jobs: ['node-scaler'],

${sharedProps(notify)}

  // If the cluster's endpoint is private, set vpc too.
  // For a self-managed group, add the name of its Auto Scaling group to the entry: groups: ['NAME'].
  clusters: [{ name: '${cluster}', region: stack.region }],

  // The cluster needs the authentication mode API or API_AND_CONFIG_MAP for this.
  accessEntries: true,

  // A new account may allow only this much:
  // maxMemoryMiB: 512,
});

new CfnOutput(stack, 'NodeScalerRoleArn', { value: berth.nodeScalerRole.roleArn });
`;
}

function objectOf(nodegroup: string): string {
  const name = nodegroup.toLowerCase().replaceAll('_', '-').replace(/-+$/, '');
  return manifestText('examples/office-hours')
    .replace('  name: office-hours\n', `  name: "${name}"\n`)
    .replace('  nodegroup: workers\n', `  nodegroup: "${nodegroup}"\n`);
}

/** What the user must know before the first command. */
export const EKS_PREPARATION: readonly string[] = [
  'Before you start:',
  '  * Edit berth.yaml. Outside of its schedule, Berth drains the group as soon as you apply it.',
  '  * These steps are for a managed node group. For a self-managed one, follow the comments in berth.yaml and app.ts,',
  '    and set the minimum of its Auto Scaling group instead.',
  '  * Give the cluster the authentication mode API or API_AND_CONFIG_MAP.',
  '  * In the tool that made the group, set its minimum to 0, and stop setting its desired size.',
  "  * Set AWS_REGION to the cluster's region, and point kubectl at the cluster.",
  '',
];

/** The commands that follow the deployment, for names that `eksFiles` has accepted. */
export function eksSteps(cluster: string | undefined, nodegroup: string | undefined): string[] {
  return [
    // Without --silent, npm would send its own lines to kubectl.
    '  npm run --silent berth -- scaler manifests | kubectl apply -f -',
    '  kubectl wait --for condition=established crd/gameservernodes.stable.agones.dev',
    `  aws eks update-nodegroup-config --cluster-name ${cluster} --nodegroup-name ${nodegroup} --scaling-config minSize=0`,
    '  npm run berth -- scaler check -f berth.yaml --prefix Berth   # says if the maximum is too low',
    '  kubectl apply -f berth.yaml',
    '  npm run berth -- doctor --prefix Berth   # prints any missing step',
  ];
}
