import { readFileSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { fromPackageRoot } from '../../lib/installation/root.ts';
import { linkedProject, synthesizeExample } from '../beds/nodegroup-app.ts';
import { byType, type TemplateJson } from '../beds/synthesized.ts';

const ADMIN = 'arn:aws:iam::111122223333:role/Mine';
let project: string;
let template: TemplateJson;

beforeAll(async () => {
  project = linkedProject();
  const file = await synthesizeExample(project, (app) => app.replace("adminRoleArn = ''", `adminRoleArn = '${ADMIN}'`));
  template = JSON.parse(readFileSync(file, 'utf8'));
});
afterAll(() => rmSync(project, { recursive: true, force: true }));

const propertiesOf = (type: string) => byType(template, type).map(([, { Properties }]) => Properties);

test('the example with a node group uses Kubernetes 1.36 or later, and installs the kubectl of that version', () => {
  const minor = Number(String(propertiesOf('AWS::EKS::Cluster')[0]?.Version).split('.')[1]);
  const { dependencies } = JSON.parse(readFileSync(fromPackageRoot('examples/cdk/package.json'), 'utf8'));
  expect(minor).toBeGreaterThanOrEqual(36);
  expect(Object.keys(dependencies)).toContain(`@aws-cdk/lambda-layer-kubectl-v${minor}`);
});

test('it has one group, of a type that an account on the free plan may start', () => {
  expect(propertiesOf('AWS::EKS::Nodegroup')).toMatchObject([{ InstanceTypes: ['t3.small'] }]);
});

test('it admits the role of its owner to the cluster', () => {
  expect(propertiesOf('AWS::EKS::AccessEntry')).toContainEqual(expect.objectContaining({ PrincipalArn: ADMIN }));
});

test("it refuses a session's ARN, with the command that prints the role's", async () => {
  const session = "adminRoleArn = 'arn:aws:sts::111122223333:assumed-role/Admin/me'";
  const file = synthesizeExample(project, (app) => app.replace("adminRoleArn = ''", session));
  await expect(file).rejects.toThrow("Error: EKS refuses a session's ARN. Run aws iam get-role");
});
