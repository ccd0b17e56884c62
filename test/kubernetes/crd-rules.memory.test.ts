import fc from 'fast-check';
import { expect, it } from 'vitest';
import { cronTimes } from '../../lib/cron/croner.ts';
import { readSpec } from '../../lib/node-scaler/gameservernode/spec.ts';
import { duplicateItems } from '../../sim/kubernetes/list-types.ts';
import { prune, violations } from '../../sim/kubernetes/structural-schema.ts';
import { brokenRules } from '../../sim/kubernetes/validation-rules.ts';
import { manifest } from './manifests.ts';
import { POOL_SPECS } from './pool-specs.ts';

/** Compares the CRD with Berth's own validation. `npm run truth` sends the same specs to a real API server. */

const schema = manifest('crd.yaml')[0]?.spec.versions[0].schema.openAPIV3Schema;

function judge(spec: unknown) {
  const written = JSON.parse(JSON.stringify({ spec }));
  const { object, unknown } = prune(written, schema);
  const form = [...violations(object, schema), ...duplicateItems(object, schema)];
  const rules = form.length > 0 ? [] : brokenRules(object, undefined, schema, []).map(({ message }) => message);
  const read = readSpec(written.spec, cronTimes);
  const problems = 'problems' in read ? read.problems.map(({ message }) => message) : [];
  return { isStored: unknown.length + form.length + rules.length === 0, rules, problems };
}

const judged = Object.entries(POOL_SPECS).map(([name, spec]) => ({ name, ...judge(spec) }));

it('the CRD rejects no spec that Berth accepts', () => {
  expect(judged.filter(({ isStored, problems }) => !isStored && problems.length === 0)).toEqual([]);
});

it('the CRD leaves only these mistakes to Berth', () => {
  expect(judged.filter(({ isStored, problems }) => isStored && problems.length > 0).map(({ name }) => name)).toEqual([
    'config of minikube {"nodeSelector":"a=b,a=c"}',
    'cron "0 17 * * 5-1"',
    'cron "0 17 * * SUN-SUN"',
    'timezone "Europe/Nowhere"',
    'sessions {"podSelector":"a b"}',
  ]);
});

it("a rule of the CRD rejects in Berth's words", () => {
  // Berth checks the names in a map and the calendar by its schema, which has other words.
  const worded = judged.filter(
    ({ rules }) => rules.length > 0 && !/evaluating rule|names of 1 to 128/.test(rules.join()),
  );
  const differing = worded.filter(({ rules, problems }) =>
    rules.every(
      (rule) => !problems.some((problem) => problem.startsWith(rule.replace(/^Invalid value: (".*": )?/, ''))),
    ),
  );
  expect(worded.length).toBeGreaterThan(30);
  expect(differing).toEqual([]);
});

it('the CRD rejects no cron text that Berth accepts', () => {
  const field = (...own: string[]) =>
    fc.array(fc.constantFrom('*', '*/1', '*/2', '2', '04', '1-6', '1-7/03', ...own), { minLength: 1, maxLength: 2 });
  const fields = fc.tuple(
    field('0', '59'),
    field('0-23'),
    field('30', '31'),
    field('feb', 'JAN-12'),
    field('0', 'fri-SUN'),
  );
  fc.assert(
    fc.property(fields, (parts) => {
      const window = { name: 'w', timezone: 'UTC', durationMinutes: 1, cron: parts.join(' ') };
      const { rules, problems } = judge({ replicas: 1, shrinkWindows: [window] });
      if (problems.length === 0) expect(rules).toEqual([]);
    }),
  );
});

it('a mistake that is older than its rule does not keep the rest of the object from being changed', () => {
  const old = { name: 'old', cron: '@daily', durationMinutes: 60 };
  const broken = (schedules: object[]) =>
    brokenRules({ spec: { replicas: 2, schedules } }, { spec: { replicas: 1, schedules: [old] } }, schema, []);
  expect(broken([old])).toEqual([]);
  expect(broken([{ ...old, name: 'new' }, old])).toMatchObject([{ field: 'spec.schedules[0].cron' }]);
});
