import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { secondsOfDuration } from '../cli/frame/options.ts';
import { FILE_KINDS, INPUT_LIMITS } from './limits.ts';

const PAGE = readFileSync(new URL('../../docs/reference/files.md', import.meta.url), 'utf8');
const BENCHMARKS = readFileSync(new URL('../../docs/contributing/performance.md', import.meta.url), 'utf8');

it('the manual has every limit, with its value', () => {
  const tables = [PAGE, ...(BENCHMARKS.match(/^\| tokens .*/gm) ?? [])].join('\n');
  const rows = [...tables.matchAll(/^\| (.+) \| ([\d,]+)( KiB| MiB)? \|$/gm)];
  const factor = (unit?: string) => (unit === undefined ? 1 : unit === ' KiB' ? 1024 : 1024 ** 2);
  const shown = rows.map(([, what, number = '', unit]) => [what, Number(number.replaceAll(',', '')) * factor(unit)]);
  const { plans, nodes, settings, manifests, kubeconfig, compose, ...otherKinds } = FILE_KINDS;
  expect(otherKinds).toEqual({});
  expect(shown).toHaveLength(Object.keys(INPUT_LIMITS).length + 9);
  expect(Object.fromEntries(shown)).toEqual({
    'a file of plans': plans.bytes,
    'one plan, as JSON without whitespace': plans.each,
    'a file of nodes': nodes.bytes,
    'one node, as JSON without whitespace': nodes.each,
    '`berth.json`': settings.bytes,
    'a file of GameServerNodes': manifests.bytes,
    'Kubernetes objects of one command': INPUT_LIMITS.objects,
    'a kubeconfig, and each file that it names': kubeconfig.bytes,
    'a Compose file, and each file that it names': compose.bytes,
    'tokens of a Compose file in YAML': compose.tokens,
    'documents of a file': INPUT_LIMITS.documents,
    'levels of nesting': INPUT_LIMITS.depth,
    'a file in YAML': INPUT_LIMITS.yamlBytes,
    'tokens of a file in YAML (words, punctuation, spaces and line breaks)': INPUT_LIMITS.yamlTokens,
    'the expanded aliases of a file in YAML': INPUT_LIMITS.aliasedSize,
    'a file of a trace': INPUT_LIMITS.traceBytes,
    'a line of a trace': INPUT_LIMITS.traceLineBytes,
    'nodes of a trace': INPUT_LIMITS.traceNodes,
    'tasks of a trace': INPUT_LIMITS.traceTasks,
  });
});

it('docs/reference/files.md shows durations that are read', () => {
  const [, examples = ''] = /^\| durations \| (.*?):/m.exec(PAGE) ?? [];
  expect(examples.replaceAll('`', '').split(', ').map(secondsOfDuration)).toEqual([30, 600, 5400, 5400, 172_800]);
});
