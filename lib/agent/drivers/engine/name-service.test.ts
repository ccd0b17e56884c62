import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { serviceNameSchema } from '../../../model/service-names.ts';
import { templateSchema } from '../../../model/template.ts';
import type { TaskRecord } from '../../record.ts';
import type { Containers } from './containers.ts';
import { createHostsFile, hostsFileOf } from './hosts-file.ts';
import { DNS_LABEL, NameService } from './name-service.ts';

const networksOf = (name: string) => [{ name: 'back', aliases: [name] }];
const templateOf = (name: string) => templateSchema.parse({ image: 'i', networks: networksOf(name) });
const recordOf = (name: string, wanted: TaskRecord['wanted'] = 'run') =>
  ({ name, wanted, task: { serviceId: `shop_${name}` }, template: templateOf(name) }) as TaskRecord;

it("a service name resolves to other nodes as soon as the local task is told to stop, and never to this node's address", () => {
  const stateDir = mkdtempSync(join(tmpdir(), 'berth-agent-test-'));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  const file = hostsFileOf(stateDir, 'web');
  mkdirSync(dirname(file), { recursive: true });
  createHostsFile(file, templateOf('web'), {});
  const running = { is: 'running', id: 'c', labels: { [DNS_LABEL]: 'false' }, addresses: { back: ['172.18.0.2'] } };
  const service = new NameService({ stateDir, address: '10.0.0.1' }, {
    lastSeen: () => running,
  } as unknown as Containers);
  const linesWith = (wanted: TaskRecord['wanted'], addresses: string[]) => {
    const name = serviceNameSchema.parse({
      serviceId: 'shop_db',
      stack: 'shop',
      networks: networksOf('db'),
      addresses,
    });
    service.publish([recordOf('web'), recordOf('db', wanted)], [name]);
    return readFileSync(file, 'utf8').match(/^.*\tdb$/gm);
  };
  expect(linesWith('run', ['10.0.0.1', '10.0.0.2'])).toEqual(['172.18.0.2\tdb']);
  // The records lack Swarm's aliases, such as `tasks.db`, as those of an older agent do. The hosts file must still list
  // them.
  expect(
    readFileSync(file, 'utf8')
      .match(/^.*\t(shop_|tasks\.)db$/gm)
      ?.sort(),
  ).toEqual(['10.0.0.2\ttasks.db', '172.18.0.2\tshop_db', '172.18.0.2\ttasks.db']);
  expect(linesWith('stop', ['10.0.0.1', '10.0.0.2'])).toEqual(['10.0.0.2\tdb']);
  expect(linesWith('stop', ['10.0.0.3'])).toEqual(['10.0.0.3\tdb']);
});
