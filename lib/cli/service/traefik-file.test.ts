import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { traefikText } from './traefik-file.ts';

const at = (address: string, port: number, target = 80, protocol: 'tcp' | 'udp' = 'tcp') =>
  ({ slot: 'web#1', taskId: 't', nodeId: 'n1', address, port, target, protocol }) as const;
const service = { pool: 'prod', serviceId: 'shop_web' };
const serving = (...servers: object[]) => ({ loadBalancer: { servers } });

it('has a service for each port, also for one without a running task', () => {
  const endpoints = [at('10.0.0.1', 61_001), at('fd00::2', 61_002), at('10.0.0.1', 53, 53, 'udp')];
  expect(parse(traefikText(service, [{ target: 90, protocol: 'tcp' }], endpoints))).toEqual({
    http: {
      services: {
        'shop_web-80': serving({ url: 'http://10.0.0.1:61001' }, { url: 'http://[fd00::2]:61002' }),
        'shop_web-90': serving(),
      },
    },
    tcp: {
      services: {
        'shop_web-80': serving({ address: '10.0.0.1:61001' }, { address: '[fd00::2]:61002' }),
        'shop_web-90': serving(),
      },
    },
    udp: { services: { 'shop_web-53': serving({ address: '10.0.0.1:53' }) } },
  });
});

it('lets no name become a template or further YAML', () => {
  const text = traefikText({ pool: 'prod', serviceId: 'a: {{b' }, [], [at('{{ env "KEY" }}', 1), at('n1', 2)]);
  expect(text).not.toContain('{{');
  expect(parse(text).http.services).toEqual({ 'a----b-80': serving({ url: 'http://n1:2' }) });
});
