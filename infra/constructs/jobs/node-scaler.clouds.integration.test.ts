import { App, CfnParameter, Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { expect, test } from 'vitest';
import { readClusters } from '../../../lib/node-scaler/clusters/cluster-settings.ts';
import { AKS, GKE } from '../../../sim/clouds/identities.ts';
import { BerthControlPlane } from '../control-plane.ts';
import type { BerthCluster } from '../props.ts';

const secretArn = 'arn:aws:secretsmanager:eu-central-1:111122223333:secret:own-AbCdEf';
const eks = { name: 'game', region: 'eu-central-1' };
const gke = { name: 'game', region: 'europe-west1', gke: GKE };
const aks = { name: 'game', region: 'westeurope', aks: AKS };
const own = { name: 'game', region: 'basement', kubernetes: { endpoint: 'https://games.example.com:6443', secretArn } };

function synthesized(clustersIn: (stack: Stack) => BerthCluster[], accessEntries = false) {
  const stack = new Stack(new App({ builtinCloudFormationValidation: false }), 'Mine', { env: { region: eks.region } });
  new BerthControlPlane(stack, 'Berth', { jobs: ['node-scaler'], clusters: clustersIn(stack), accessEntries });
  const template = Template.fromStack(stack);
  const policies = Object.values(template.findResources('AWS::IAM::ManagedPolicy'));
  const statements = policies.flatMap(({ Properties }) => Properties.PolicyDocument.Statement);
  return { template, rights: Object.fromEntries(statements.map(({ Sid, ...rest }) => [Sid, rest])) };
}

test('a deployment for EKS alone has no right for other clouds, and each of them adds only its own', () => {
  const alone = synthesized(() => [eks]).rights;
  expect(JSON.stringify(alone)).not.toMatch(/sts:|secretsmanager:/);
  expect(synthesized(() => [eks, gke]).rights).toEqual(alone);
  const { template, rights } = synthesized(() => [eks, gke, aks, own], true);
  expect(rights).toEqual({
    ...alone,
    ClusterSecrets: { Effect: 'Allow', Action: 'secretsmanager:GetSecretValue', Resource: secretArn },
    EntraToken: {
      Effect: 'Allow',
      Action: 'sts:GetWebIdentityToken',
      Resource: '*',
      Condition: {
        'ForAllValues:StringEquals': { 'sts:IdentityTokenAudience': ['api://AzureADTokenExchange'] },
        NumericLessThanEquals: { 'sts:DurationSeconds': 300 },
      },
    },
  });
  template.resourceCountIs('AWS::EKS::AccessEntry', 1);
  const [scaler] = Object.values(template.findResources('AWS::Lambda::Function'));
  expect(readClusters(scaler?.Properties.Environment.Variables.BERTH_CLUSTERS)).toMatchObject({
    clusters: [eks, gke, aks, own],
  });
});

test('a deployment without EKS has no right for it, and takes tokens as settings', () => {
  const { rights } = synthesized((stack) => {
    const value = new CfnParameter(stack, 'Value').valueAsString;
    const aksByTokens = { subscription: value, resourceGroup: value, tenant: value, clientId: value };
    return [
      { ...gke, region: value, gke: { project: value, identityProvider: value, serviceAccount: value } },
      { ...aks, aks: aksByTokens },
      { ...own, kubernetes: { endpoint: value, secretArn: value } },
    ];
  });
  expect(JSON.stringify(rights)).not.toMatch(/eks:|autoscaling:/);
});

test.each([
  [{ ...gke, aks: AKS }, '[0].aks'],
  [{ ...gke, roleArn: 'arn:aws:iam::111122223333:role/Scaler' }, '[0].roleArn'],
  [{ ...aks, groups: ['metal'] }, '[0].groups'],
  [{ ...own, region: 'eu-central-1' }, '[0].region'],
  [{ ...eks, region: 'europe-west1' }, '[0].region'],
  [{ ...gke, gke: { ...GKE, project: 'a/../b' } }, '[0].gke.project'],
  [{ ...aks, aks: { ...AKS, tenant: 'contoso' } }, '[0].aks.tenant'],
  [{ ...own, kubernetes: { secretArn, endpoint: 'http://games.example.com' } }, '[0].kubernetes.endpoint'],
])('the cluster %j is rejected at %s', (cluster, path) => {
  expect(readClusters([cluster])).toMatchObject({ problems: [{ path }] });
});
