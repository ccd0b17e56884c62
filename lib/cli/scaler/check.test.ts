import { expect, it } from 'vitest';
import { poolView } from '../../client/answers/groups/group-view.ts';
import { type Warning, warningText } from '../../node-scaler/report/warning.ts';
import type { EpochMs } from '../../time.ts';
import { poolVerdicts } from '../doctor/group-verdicts.ts';
import { checksText } from './check.ts';
import { checkedClustersText } from './check-summary.ts';

const SLOW: Warning = { kind: 'lasting-work', message: 'it waits; for long', fix: 'Run `kubectl get pods -A` now' };
const LOST: Warning = { kind: 'lost-data', message: `${'claim, '.repeat(900)}last`, fix: 'Move it' };

function checked(object: string, ...warnings: Warning[]) {
  const valid = { type: 'Valid', status: 'True', reason: 'Accepted', message: warnings.map(warningText).join('; ') };
  return { ...poolView(object, { conditions: [valid] }, undefined, 0 as EpochMs), warnings };
}

it('prints each warning whole on one line, the most harmful of all groups first', () => {
  expect(
    checksText([checked('a', SLOW), checked('b', LOST)])
      .split('\n')
      .slice(3),
  ).toEqual([`b: warning: ${LOST.message}. Move it`, `a: warning: it waits; for long. ${SLOW.fix}`]);
});

it('wraps a warning in a terminal, but not a command', () => {
  expect(
    checksText([checked('a', SLOW)], 24)
      .trim()
      .split('\n')
      .slice(3),
  ).toEqual(['- a: warning: it waits;', '  for long', '  fix: Run', '       `kubectl get pods -A`', '       now']);
});

it.each([
  { well: true, warnings: [], found: 'no problems' },
  { well: true, warnings: [SLOW], found: '1 warning' },
  { well: false, warnings: [], found: '1 problem' },
  { well: false, warnings: [LOST, SLOW], found: '1 problem and 2 warnings' },
])('counts warnings apart from problems in the last sentence: $found', ({ well, warnings, found }) => {
  const status = { conditions: [], nodes: { active: 1, pending: 0, draining: 0, held: 0, notReady: 0 } };
  const pools = [{ ...poolView('a', status, undefined, 0 as EpochMs), well, warnings, would: [] }];
  const lines = checkedClustersText([{ cluster: 'live', pools }], undefined).split('\n');
  expect(lines.at(-1)).toBe(`a: no shrink is expected; this estimate found ${found}.`);
});

it('wraps the last sentence in a terminal', () => {
  const pools = [{ ...checked('a'), state: 'Unknown', would: [] }];
  const lines = checkedClustersText([{ cluster: 'live', pools }], 50).split('\n');
  expect(lines.slice(-2)).toEqual(['a: there is no estimate of the next shrink,', '   because the state is Unknown.']);
});

it.each([undefined, 100])('prints no control character of a name (columns: %s)', (columns) => {
  const text = checksText([checked('a', { ...SLOW, message: 'x\u001b[2J\ny', fix: 'z\u202e' })], columns);
  expect(text).toMatch(/x\uFFFD\[2J y.*z\uFFFD/s);
});

it('gives the doctor each warning with its fix, also beside a problem', () => {
  const dry = checked('a', LOST, SLOW);
  const warnings = [LOST, SLOW].map(({ message, fix }) => ({ outcome: 'warning', message, mend: fix }));
  expect(poolVerdicts(checked('a'), dry)).toEqual(warnings);
  expect(poolVerdicts(checked('a'), { ...dry, well: false, state: 'PodsPending' })).toMatchObject([
    { outcome: 'problem', message: 'PodsPending' },
    ...warnings,
  ]);
});
