import { expect, it } from 'vitest';
import { templateSchema } from '../model/template.ts';
import { hostsNamedIn } from './hosts.ts';

const portsIn = (template: object) =>
  hostsNamedIn(templateSchema.parse({ image: 'app', ...template }), new Map([['db', 'db']])).map(({ port }) => port);
const config = (content: string) => ({ configs: [{ target: '/config', content }] });

it.each([
  ...['DB_HOST', 'PGHOST', 'DB_HOSTNAME', 'DB_HOSTS', 'DB_HOST_1', 'HOST12', 'SERVER', 'ADDR', 'ADDRESSES'],
  ...['URL', 'URI', 'ENDPOINT', 'BROKERS', 'UPSTREAM', 'http_proxy'],
])('the value of %s is a host', (name) => {
  expect(portsIn({ environment: { [name]: 'db' } })).toEqual([undefined]);
});

it.each([
  ...['POSTGRES_DB', 'MYSQL_PASSWORD', 'DB_PASS', 'PROXY_PASSWORD'],
  ...['SERVER_USER', 'GF_SECURITY_ADMIN_USER', 'GHOST_DATABASE', 'OTHER'],
])('the value of %s is none', (name) => {
  expect(portsIn({ environment: { A_HOST: 'elsewhere', [name]: 'db' } })).toEqual([]);
});

it.each<[object, (number | undefined)[]]>([
  [{ environment: { A: 'postgres://shop:secret@db/shop' } }, [undefined]],
  [{ environment: { A: 'redis://db:6379/0', B: 'a:1,db:80' } }, [6379, 80]],
  [{ environment: { A: 'postgres://db:1234@rds/shop', B: 'db:1.4', C: 'db:12.4', D: 'http://db.example.com' } }, []],
  [{ command: ['psql', '-h', 'db'] }, [undefined]],
  [{ command: ['mysql -h  db'] }, [undefined]],
  [{ entrypoint: ['app', '--server', 'db'] }, [undefined]],
  [{ command: ['migrate', 'db'] }, []],
  [
    config('fastcgi_pass db:9000; uwsgi_pass db; grpc_pass db; proxy_pass db;'),
    [9000, undefined, undefined, undefined],
  ],
  [config('{ "host": "db" }'), [undefined]],
  [config("targets: ['db:9187']"), []],
])('%j names the host with the ports %j', (template, ports) => {
  expect(portsIn(template)).toEqual(ports);
});
