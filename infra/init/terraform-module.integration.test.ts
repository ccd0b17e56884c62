import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { unzipSync } from 'fflate';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { parse } from 'yaml';
import { built } from '../../lib/installation/built.ts';
import { objectsIn } from '../../lib/installation/manifest-objects.ts';
import { INSTALLED_MANIFESTS, KARPENTER_MANIFEST, manifestText } from '../../lib/installation/manifests.ts';
import { PACKAGE_ROOT } from '../../lib/installation/root.ts';
import { EKS_FORMS, expectDrainWarning } from '../../test/support/init-forms.ts';
import { GENERATED } from './generated.ts';
import { InitError, type InitOptions, initApp } from './index.ts';

const GENERATED_FILES = ['main.tf', 'manifests.yaml', 'node-scaler.zip', 'outputs.tf', 'template.json', 'variables.tf'];

let scratch: string;
const at = (name = '') => join(scratch, 'berth', name);
const read = (name: string) => readFileSync(at(name), 'utf8');
const init = (options: Partial<InitOptions> = {}) =>
  initApp({
    directory: at(),
    packageRoot: PACKAGE_ROOT,
    eks: 'live',
    nodegroup: 'workers',
    terraform: true,
    ...options,
  });
const digestOf = (bytes: Uint8Array) => createHash('sha256').update(bytes).digest('hex');
const digests = (folder = at()) =>
  Object.fromEntries(readdirSync(folder).map((name) => [name, digestOf(readFileSync(join(folder, name)))]));
const rejection = (text: string) =>
  expect.objectContaining({ constructor: InitError, message: expect.stringContaining(text) });

beforeEach(() => {
  scratch = mkdtempSync(join(tmpdir(), 'berth-init-'));
});
afterEach(() => {
  vi.useRealTimers();
  rmSync(scratch, { recursive: true, force: true });
});

describe('a new module', () => {
  test('has less than 2 MB, a template that can be sent inline, and marks the files that an upgrade replaces', () => {
    init();
    const names = readdirSync(at()).sort();
    expect(names).toEqual(['.gitignore', 'berth.yaml', ...GENERATED_FILES]);
    expect(names.filter((name) => readFileSync(at(name)).includes(GENERATED))).toEqual(GENERATED_FILES);
    expect(Buffer.concat(names.map((name) => readFileSync(at(name)))).length).toBeLessThan(2_000_000);
    expect(readFileSync(at('template.json')).length).toBeLessThan(51_200);
  });

  test('is added whole to a repository that ignores zip and JSON files', () => {
    const git = (...words: string[]) => execFileSync('git', words, { cwd: scratch, encoding: 'utf8' });
    git('init', '--quiet');
    writeFileSync(join(scratch, '.gitignore'), '*.zip\n*.json\n');
    expect(init()).not.toContain('Add the line');
    git('add', 'berth');
    expect(git('-C', 'berth', 'ls-files').trim().split('\n')).toEqual(readdirSync(at()).sort());
  });

  test("keeps the user's .gitignore, and names the missing line until it is there", () => {
    mkdirSync(at());
    writeFileSync(at('.gitignore'), 'mine');
    expect(init()).toMatch(/^Wrote.*Add the line !node-scaler.zip/s);
    expect(init()).toMatch(/^Upgraded.*Add the line !node-scaler.zip/s);
    expect(read('.gitignore')).toBe('mine');
    writeFileSync(at('.gitignore'), 'mine\n!node-scaler.zip\n');
    expect(init()).not.toContain('Add the line');
  });

  test('has the built function under the key that the template names, and the manifests', () => {
    init();
    const zip = readFileSync(at('node-scaler.zip'));
    const code = readFileSync(join(built('functions'), 'node-scaler/index.mjs'));
    expect(digestOf(unzipSync(zip)['index.mjs'] as Uint8Array)).toBe(digestOf(code));
    expect(read('template.json').match(/[0-9a-f]{64}\.zip/g)).toEqual([`${digestOf(zip)}.zip`]);
    expect(objectsIn(read('manifests.yaml'))).toEqual(objectsIn(manifestText(...INSTALLED_MANIFESTS)));
  });

  test('for a NodePool has its permissions, also after an upgrade that does not name it', () => {
    const manifests = objectsIn(manifestText(...INSTALLED_MANIFESTS, KARPENTER_MANIFEST));
    const steps = init({ nodegroup: undefined, nodepool: 'apps' });
    expect(steps).toMatch(/computed_fields.*3\. Point kubectl/s);
    expect(steps).not.toContain('min_size');
    expect(objectsIn(read('manifests.yaml'))).toEqual(manifests);
    init();
    expect(objectsIn(read('manifests.yaml'))).toEqual(manifests);
  });

  test('has the same bytes on another day and for another cluster', () => {
    init();
    vi.setSystemTime('2031-05-05');
    init({ directory: join(scratch, 'other'), eks: 'staging', notify: 'ops@example.com' });
    expect(digests(join(scratch, 'other'))).toEqual(digests());
  });

  test('comes with steps that name the sizes of the schedule, and apply that last', () => {
    const steps = init();
    const { spec } = parse(read('berth.yaml'));
    const [{ replicas, maxReplicas }] = spec.schedules;
    expect(spec.config).toEqual({ nodegroup: 'workers' });
    expect(steps).toMatch(
      new RegExp(`min_size += 0\\n +max_size += ${maxReplicas} .*\\n +desired_size += ${replicas} `),
    );
    expect(steps).toMatch(/cluster_name = "live".*terraform apply.*manifests.yaml.*kubectl wait.*berth.yaml.*doctor/s);
    expect(steps).toContain('Alarms notify nobody yet');
  });

  test.each(EKS_FORMS)('for $name has steps that stop at the check, and then warn of lost data', (form) => {
    expectDrainWarning(init({ nodegroup: undefined, ...form.options }), read('berth.yaml'), form.drained);
  });

  test.each([
    ['ops@example.com', 'alarm_email = "ops@example.com"'],
    ['a%{b@example.com', 'alarm_email = "a%%{b@example.com"'],
    ['arn:aws:sns:eu-west-1:111122223333:pager', 'alarm_topic_arn = "arn:aws:sns:eu-west-1:111122223333:pager"'],
  ])('notifies %s', (notify, line) => {
    expect(init({ notify })).toContain(`\n    ${line}\n`);
  });

  test.each([
    ['--eks is missing', { eks: undefined }],
    ['--nodegroup is missing', { nodegroup: undefined }],
    ['--notify: expected', { notify: 'ops' }],
    ['leave out --agents', { agents: true }],
    ['leave out --from', { from: PACKAGE_ROOT }],
  ])('is not written after "%s"', (says, options) => {
    expect(() => init(options)).toThrow(rejection(says));
    expect(existsSync(at())).toBe(false);
  });

  test.each(['main.tf', 'eks.tf', 'template.json'])("is not written into a folder with the user's own %s", (name) => {
    mkdirSync(at());
    writeFileSync(at(name), 'mine');
    expect(() => init()).toThrow(rejection(`has ${name}, which berth init did not generate`));
    expect([readdirSync(at()), read(name)]).toEqual([[name], 'mine']);
  });

  test('is not written over a file', () => {
    writeFileSync(at(), '');
    expect(() => init()).toThrow(rejection('cannot be written'));
  });
});

describe('an upgrade', () => {
  test('replaces the generated files, and keeps the schedule and other files', () => {
    init();
    writeFileSync(at('berth.yaml'), 'my schedule');
    writeFileSync(at('override.tf'), 'mine');
    const expected = digests();
    for (const name of GENERATED_FILES) writeFileSync(at(name), `# ${GENERATED}\r\nan earlier release`);
    expect(init({ nodegroup: 'other' })).toMatch(/^Upgraded.*berth.yaml and your module block stay.*terraform apply/s);
    expect(digests()).toEqual(expected);
  });

  test('says so if it replaces the module of a newer Berth', () => {
    init();
    expect(init()).toMatch(/^Upgraded/);
    writeFileSync(at('manifests.yaml'), read('manifests.yaml').replace(/^# Berth .*$/m, '# Berth 0.100.0'));
    expect(init()).toMatch(/^DOWNGRADED.*which Berth 0\.100\.0 wrote/);
  });

  test("writes a schedule without Terraform's suffix, which follows the group", () => {
    init({ nodegroup: 'web-workers-20261230005109356100000001' });
    expect(read('berth.yaml')).toMatch(/name: "web-workers"\n.*nodegroup: "web-workers"\n/s);
  });

  test('writes the files that are missing, and does not tell the user to apply the example', () => {
    init();
    const expected = digests();
    for (const name of ['.gitignore', 'berth.yaml', 'main.tf']) rmSync(at(name));
    expect(init()).toContain('berth.yaml was missing');
    expect(digests()).toEqual(expected);
  });

  test("changes nothing if one of the files is the user's, or a link", () => {
    init();
    writeFileSync(at('main.tf'), `# ${GENERATED}`);
    writeFileSync(at('variables.tf'), 'mine');
    rmSync(at('outputs.tf'));
    symlinkSync(at('main.tf'), at('outputs.tf'));
    const before = digests();
    expect(() => init()).toThrow(rejection('has outputs.tf, variables.tf, which'));
    expect(digests()).toEqual(before);
  });
});
