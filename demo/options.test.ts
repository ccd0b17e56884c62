import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { checkOutputs, parseOptions } from './options.ts';
import { page } from './report/page.ts';
import { jsonText } from './report/written-file.ts';
import { WorkloadFileError } from './workload/problems.ts';

test('the options have defaults', () => {
  const defaults = { workers: 4, seed: 1, badNodes: 0, scaler: false, quiet: false };
  expect(parseOptions([])).toEqual(defaults);
  expect(parseOptions(['--scaler'])).toEqual({ ...defaults, scaler: true });
});

test('parseOptions reads all options', () => {
  const workload = '--nodes n --tasks t --workers 8 --seed 0 --bad-nodes 3 --json j --report r --quiet';
  expect(parseOptions(workload.split(' '))).toEqual({
    files: { nodes: 'n', tasks: 't' },
    workers: 8,
    seed: 0,
    badNodes: 3,
    scaler: false,
    json: 'j',
    report: 'r',
    quiet: true,
  });
  expect(parseOptions('--scaler --seed 7 --kubeconfig k'.split(' '))).toMatchObject({ seed: 7, kubeconfig: 'k' });
});

test('--help prints the help and runs nothing', () => {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  expect(parseOptions(['--help'])).toBeUndefined();
  const help = String(write.mock.calls[0]?.[0]);
  expect(help).toContain('--nodes <file>');
  expect(help).toMatch(/--bad-nodes <number> +nodes to add that workers choose/);
});

test.each([
  [['--nodes', 'n'], '--nodes needs --tasks too: the nodes and the tasks of a trace belong together'],
  [['--tasks', 't'], '--tasks needs --nodes too: the nodes and the tasks of a trace belong together'],
  [['--workers', '0'], 'A whole number from 1 to 64 is expected.'],
  [['--workers', '2.5'], 'A whole number from 1 to 64 is expected.'],
  [['--workers', '65'], 'A whole number from 1 to 64 is expected.'],
  [['--seed', '-1'], 'A whole number from 0 to 2147483647 is expected.'],
  [['--seed', 'x'], 'A whole number from 0 to 2147483647 is expected.'],
  [['--bad-nodes', '11'], 'A whole number from 0 to 10 is expected.'],
  [['--bad-nodes', '-1'], 'A whole number from 0 to 10 is expected.'],
  [['--bad-nodes'], "option '--bad-nodes <number>' argument missing"],
  [['--nodes'], "option '--nodes <file>' argument missing"],
  [['--nodez', 'n'], "unknown option '--nodez'"],
  [['more'], 'too many arguments'],
  [['--json', 'same', '--report', 'same'], 'need their own file, but two of them name the same file'],
  [['--scaler', '--json', 'same', '--kubeconfig', 'same'], 'need their own file, but two of them name the same file'],
  [['--scaler', '--nodes', 'n', '--tasks', 't'], "option '--scaler' cannot be used with option '--nodes <file>'"],
  [['--scaler', '--tasks', 't'], "option '--scaler' cannot be used with option '--tasks <file>'"],
  [['--workers', '4', '--scaler'], "option '--scaler' cannot be used with option '--workers <number>'"],
  [['--scaler', '--bad-nodes', '0'], "option '--scaler' cannot be used with option '--bad-nodes <number>'"],
  [['--nodes', 'n', '--tasks', 't', '--json', './t'], 'would overwrite a file of the trace'],
  [['--replay', '--scaler'], "option '--replay' cannot be used with option '--scaler'"],
  [['--kubeconfig', 'k'], '--kubeconfig needs --scaler'],
])('%j is rejected', (argv, message) => {
  expect(() => parseOptions(argv)).toThrow(WorkloadFileError);
  expect(() => parseOptions(argv)).toThrow(message);
});

describe('an output file', () => {
  let folder: string;
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'berth-options-'));
  });
  afterEach(() => rm(folder, { recursive: true }));

  test('may be new, empty, a device, or that of an earlier run', async () => {
    const [json, report, empty] = [join(folder, 'old.json'), join(folder, 'old.html'), join(folder, 'empty')];
    await checkOutputs({ json, report });
    await writeFile(json, jsonText({ problems: [], exitStatus: 0 }));
    await writeFile(report, page({ title: 'a week', lead: '', sections: [] }));
    await writeFile(empty, '');
    await checkOutputs({ json, report });
    await checkOutputs({ json: '/dev/null', report: empty });
    await checkOutputs({});
  });

  test.each([
    ['json', jsonText({ name: 'shop' })],
    ['report', '<!doctype html>\n<title>Shop</title>\n'],
  ])('of --%s is rejected if it is a file of the user', async (option, text) => {
    const file = join(folder, 'mine');
    await writeFile(file, text);
    await expect(checkOutputs({ [option]: file })).rejects.toThrow(`${file}: this file was not written by berth demo`);
  });

  test('is rejected if it is a directory, or if its directory does not exist', async () => {
    await writeFile(join(folder, 'file'), '');
    const rejected = (json: string) => expect(checkOutputs({ json })).rejects;
    await rejected(folder).toThrow(`--json ${folder}: a file is expected, but this is a directory`);
    await rejected(join(folder, 'no', 'x')).toThrow(`there is no directory ${join(folder, 'no')}`);
    await rejected(join(folder, 'file', 'x')).toThrow(WorkloadFileError);
    await expect(checkOutputs({ report: folder })).rejects.toThrow(`--report ${folder}: `);
  });
});
