import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { aws_eks as eks, aws_eks_v2 as eksV2, aws_lambda as lambda, type Stack } from 'aws-cdk-lib';
import { fromPackageRoot } from '../../lib/installation/root.ts';
import { runIn } from '../package/packed.ts';
import { deployedValue } from './agents-stack.ts';
import { byType, type TemplateJson } from './synthesized.ts';

/** Apps as users of `scheduleNodegroup` write them. Their kubectl layer is imported, since no test runs it. */

export const MANIFEST = 'Custom::AWSCDK-EKS-KubernetesResource';
const LAYER = 'arn:aws:lambda:eu-central-1:111122223333:layer:kubectl:1';

export type EksModule = 'aws-eks' | 'aws-eks-v2';

/** A cluster without nodes that Berth can use, unless `props` prevent it. */
export function clusterIn(stack: Stack, module: EksModule, props: object = {}): eks.Cluster | eksV2.Cluster {
  const layer = lambda.LayerVersion.fromLayerVersionArn(stack, 'Layer', LAYER);
  const layers = { kubectlLayer: layer, awscliLayer: layer };
  const common = { version: eks.KubernetesVersion.V1_34, defaultCapacity: 0, ...props };
  return module === 'aws-eks'
    ? new eks.Cluster(stack, 'Cluster', { ...layers, authenticationMode: eks.AuthenticationMode.API, ...common })
    : new eksV2.Cluster(stack, 'Cluster', {
        kubectlProviderOptions: layers,
        defaultCapacityType: eksV2.DefaultCapacityType.NODEGROUP,
        ...common,
      });
}

/** The objects of each manifest of the control plane `Berth`. `known` has values by the beginning of their logical ids. */
export function manifestsOf(template: TemplateJson, known: Readonly<Record<string, string>> = {}): object[][] {
  return byType(template, MANIFEST)
    .filter(([id]) => id.startsWith('Berth'))
    .map(([, { Properties }]) => JSON.parse(deployedValue(Properties.Manifest, {}, known)));
}

/** Synthesizes examples/cdk/nodegroup.mjs in a project that has Berth and the CDK. Returns the path of the template. */
export async function synthesizeExample(project: string, edit = (text: string): string => text): Promise<string> {
  const layer = join(project, 'node_modules/@aws-cdk/lambda-layer-kubectl-v34');
  mkdirSync(layer, { recursive: true });
  writeFileSync(
    join(layer, 'index.js'),
    `exports.KubectlV34Layer = function (scope, id) {
      return require('aws-cdk-lib/aws-lambda').LayerVersion.fromLayerVersionArn(scope, id, '${LAYER}');
    };`,
  );
  const app = readFileSync(fromPackageRoot('examples/cdk/nodegroup.mjs'), 'utf8');
  writeFileSync(join(project, 'nodegroup.mjs'), edit(app));
  await runIn(project, ['node', 'nodegroup.mjs'], { CDK_OUTDIR: 'nodegroup' });
  return join(project, 'nodegroup/Office.template.json');
}
