/**
 * Installs the packed file that the argument names beside the newest aws-cdk-lib and cdk-nag, and synthesizes the README's
 * snippet and the example with a database. It fails if cdk-nag has a finding for Berth's resources. The weekly workflow runs it, and no suite does,
 * because its result changes without a commit.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import example from '../../examples/cdk/package.json' with { type: 'json' };
import { fromPackageRoot } from '../../lib/installation/root.ts';
import { blockWith } from '../support/code-blocks.ts';
import { runIn } from './packed.ts';

/** The cluster belongs to the app. Its own findings show that the rules have run. */
const CHECK = `
  import assert from 'node:assert/strict';
  import { AwsSolutionsChecks } from 'cdk-nag';
  const app = stack.node.root;
  app.synth();
  const findings = new AwsSolutionsChecks(app).validateScope(app).violations.flatMap(
    ({ ruleName, violatingResources }) => violatingResources.map((one) => one.constructPath + ' ' + ruleName),
  );
  assert.notDeepEqual(findings, []);
  assert.deepEqual(findings.filter((finding) => finding.split(' ')[0].includes('Berth')), []);`;

const [packed] = process.argv.slice(2);
if (packed === undefined) throw new Error('specify the file that npm pack has written');

const layers = Object.keys(example.dependencies).filter((name) => name.includes('kubectl'));
const newest = ['aws-cdk-lib', 'constructs', 'cdk-nag', ...layers].map((name) => `${name}@latest`);
const cluster = readFileSync(fromPackageRoot('examples/cdk/nodegroup.mjs'), 'utf8').replace(/^const berth.*/ms, '');

const project = mkdtempSync(join(tmpdir(), 'berth-newest-cdk-'));
try {
  writeFileSync(join(project, 'package.json'), '{}');
  writeFileSync(join(project, 'app.mjs'), cluster + blockWith('README.md', 'js', 'addNodegroup') + CHECK);
  await runIn(project, ['npm', 'install', resolve(packed), ...newest]);
  console.log(await runIn(project, ['npm', 'ls']));
  await runIn(project, ['node', 'app.mjs'], { CDK_OUTDIR: 'out', CDK_VALIDATION: 'true' });
  writeFileSync(
    join(project, 'database.mjs'),
    readFileSync(fromPackageRoot('examples/cdk/database.mjs'), 'utf8') + CHECK,
  );
  await runIn(project, ['node', 'database.mjs'], { CDK_OUTDIR: 'database', CDK_VALIDATION: 'true' });
  console.log("The apps synthesize, and cdk-nag has no finding for Berth's resources.");
} finally {
  rmSync(project, { recursive: true, force: true });
}
