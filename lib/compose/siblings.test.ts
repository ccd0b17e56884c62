import { expect, it } from 'vitest';
import { read, web } from '../../test/support/compose.ts';

/** The services that the warning names, in a file whose `web` can be reached. */
function unreachable(client: string, rest: string): string[] {
  const { defaultWarnings } = read(web(`ports: ["80:80"]\n${client}`, rest));
  return defaultWarnings.flatMap((line) => /cannot reach (.*) by name/.exec(line)?.[1] ?? []);
}
const pinned = (node: string) => `deploy: { placement: { constraints: [node.id==${node}] } }`;

it.each([
  ['', ''],
  ['', 'ports: ["5432"]'],
  ['', 'ports: ["15432:5432"]'],
  ['', 'ports: ["127.0.0.1:5432:5432"]'],
  ['', 'deploy: { mode: global, placement: { constraints: [node.labels.disk==ssd] } }'],
  [pinned('a'), pinned('b')],
])('a service with "%s" is warned of one with "%s", which it does not name', (client, db) => {
  expect(unreachable(client, `  db: { image: db, ${db} }`)).toEqual(['db']);
});

it.each([
  ['', 'ports: [{ target: 5432, published: 5432, mode: host }]'],
  ['', 'deploy: { mode: global }'],
  ['', 'deploy: { mode: replicated-job }'],
  ['', 'networks: [back]'],
  ['depends_on: { db: { condition: service_completed_successfully } }', ''],
  [pinned('a'), pinned('a')],
])('a service with "%s" gets no warning of one with "%s"', (client, db) => {
  expect(unreachable(client, `  db: { image: db, ${db} }\nnetworks: { back: {} }`)).toEqual([]);
});

it('advises a constraint that ends the warning, and says what it costs', () => {
  const [warning = ''] = read(
    web('restart: always\nports: ["80:80"]', '  db: { image: db, restart: always }'),
  ).defaultWarnings.filter((line) => line.includes('cannot reach'));
  expect(warning).toContain('stay down if that node is lost');
  const advised = `deploy: { placement: { constraints: [${/constraint `(.*?)`/.exec(warning)?.[1]}] } }`;
  expect(unreachable(advised, `  db: { image: db, ${advised} }`)).toEqual([]);
});

it('names many services in one warning', () => {
  const services = [...'abcdefghij'].map((name) => `  ${name}: { image: x }`);
  expect(unreachable('', services.join('\n'))).toEqual(['a, b, c, d, e, f, g, h and 2 more']);
});
