import { expect, it } from 'vitest';
import { read, web } from '../../test/support/compose.ts';

const withDb = (dependsOn: string, db = '') => read(web(`depends_on: ${dependsOn}`, `  db: { image: db, ${db} }`));
const on = (condition: string) => `{ db: { condition: service_${condition} } }`;

it.each([
  [on('healthy'), 'healthcheck: { test: "true" }', 'healthy'],
  [on('healthy'), 'healthcheck: { interval: 5s }', 'healthy'],
  [on('completed_successfully'), 'deploy: { mode: replicated-job }', 'complete'],
  [on('completed_successfully'), 'restart: "no"', 'complete'],
  [on('completed_successfully'), 'restart: on-failure', 'complete'],
])('has apply wait for %s if the service has %s', (dependsOn, db, until) => {
  const { dependencies, warnings } = withDb(dependsOn, db);
  expect(dependencies).toEqual([{ serviceId: 'myshop_web', on: 'myshop_db', until, isRequired: true }]);
  expect(warnings.filter((line) => line.includes('does not wait'))).toEqual([]);
});

it.each([
  [on('healthy'), '', 'has no health check'],
  [on('healthy'), 'healthcheck: { disable: true }', 'has no health check'],
  [on('completed_successfully'), 'restart: always', 'never completes'],
  [on('started'), '', 'is applied first'],
  ['[db]', '', 'is ignored: services start together'],
  ['db', '', 'is ignored: services start together'],
  ['{ db: }', '', 'is applied first'],
])('warns, and does not wait for %s if the service has "%s"', (dependsOn, db, warning) => {
  const { dependencies, warnings } = withDb(dependsOn, db);
  expect(dependencies.map(({ until }) => until)).toEqual(['applied']);
  expect(warnings).toContainEqual(expect.stringMatching(`:4: services.web.depends_on.*${warning}`));
});

it.each([
  ['[bd]', 'not an active service'],
  ['[[db]]', 'not an active service'],
  ['[web]', 'creates a dependency cycle'],
])('warns of %s, and accepts the file', (dependsOn, warning) => {
  expect(withDb(dependsOn)).toMatchObject({ dependencies: [], warnings: [expect.stringContaining(warning)] });
});

it('warns once of a list, and does not call it ignored in a file that awaits something', () => {
  const warningsWith = (db: string) =>
    read(
      web('depends_on: [db, job]', `  db: { image: db, ${db} }\n  job: { image: job, restart: "no" }\n`),
    ).warnings.filter((line) => line.includes('services.web.depends_on'));
  expect(warningsWith('')).toEqual([expect.stringContaining('depends_on: is ignored')]);
  expect(warningsWith('depends_on: { job: { condition: service_completed_successfully } }')).toEqual([
    expect.stringContaining('depends_on[0]: is applied first'),
    expect.stringContaining('depends_on[1]: is applied first'),
  ]);
});

it('leaves out only the dependency that closes a cycle', () => {
  expect(withDb('[db]', 'depends_on: [web]').dependencies).toMatchObject([{ on: 'myshop_db' }]);
});

it('is silent about an optional dependency that is not there', () => {
  expect(withDb('{ cache: { condition: service_healthy, required: false } }').warnings).toEqual([]);
});

it.each([
  ['', 'replicated', 'none'],
  ['restart: ""', 'replicated', 'none'],
  ['deploy: { mode: global }', 'global', 'none'],
  ['deploy: { restart_policy: { delay: 1s } }', 'replicated', 'none'],
  ['restart: on-failure', 'replicated', 'on-failure'],
  ['deploy: { restart_policy: { condition: on-failure } }', 'replicated', 'on-failure'],
  ['deploy: { mode: replicated-job }', 'replicated-job', 'any'],
])('waits for the end of a service with "%s", which is %s with the restart condition %s', (db, mode, condition) => {
  const { services, dependencies, warnings, defaultWarnings } = withDb(on('completed_successfully'), db);
  expect(services[1]).toMatchObject({ mode, restart: { condition } });
  expect(dependencies).toMatchObject([{ until: 'complete' }]);
  expect([...warnings, ...defaultWarnings].filter((line) => /\bdb\b/.test(line))).toEqual([]);
});

it('runs a service once if a variable gives the condition, but not if it awaits itself', () => {
  const conditionWith = (dependsOn: string, db = '') => withDb(dependsOn, db).services[1]?.restart.condition;
  expect(conditionWith(`{ db: { condition: "\${UNTIL:-service_completed_successfully}" } }`)).toBe('none');
  expect(conditionWith('[db]', `depends_on: ${on('completed_successfully')}`)).toBe('any');
});
