import { expect, it } from 'vitest';
import { problemsOf, read, templateOf, web } from '../../test/support/compose.ts';

it.each([
  ['[80]', [{ target: 80, protocol: 'tcp' }]],
  ['["80", "0:80", { target: 80 }, { target: 80, published: 0, mode: host }]', [{ target: 80, protocol: 'tcp' }]],
  ['["127.0.0.1::53/udp"]', [{ target: 53, protocol: 'udp', hostIp: '127.0.0.1' }]],
  ['["3000-3001"]', [3000, 3001].map((target) => ({ target, protocol: 'tcp' }))],
])('leaves the port of the node to the scheduler for %s, without a warning', (written, chosenPorts) => {
  expect(templateOf(web(`ports: ${written}`))).toMatchObject({ ports: [], chosenPorts });
  expect(read(web(`ports: ${written}`)).warnings).toEqual([]);
});

it('adds no key to a template whose ports all have a number, so that its hash stays', () => {
  expect(templateOf(web('ports: ["8080:80"]'))).not.toHaveProperty('chosenPorts');
});

it.each(['"8000-8010:80"', '{ target: 80, published: 8000-8010 }'])('refuses the range in %s', (written) => {
  expect(problemsOf(web(`ports: [${written}]`))).toEqual([expect.stringContaining('write "80" for any from 61000')]);
});
