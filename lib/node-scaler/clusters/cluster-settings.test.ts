import { describe, expect, test } from 'vitest';
import { AKS } from '../../../sim/clouds/identities.ts';
import { clusterIdOf, readClusters } from './cluster-settings.ts';

const GAME = { name: 'game', region: 'eu-central-1' };
const ROLE = 'arn:aws:iam::111122223333:role/x';

function own(endpoint: string, secretArn = 'arn:aws:secretsmanager:eu-central-1:111122223333:secret:own-AbCdEf') {
  return { name: 'own', region: 'basement', kubernetes: { endpoint, secretArn } };
}

describe('the clusters of a deployment', () => {
  test('may have ten groups each, as group names do not count against the size limit of Lambda environment variables', () => {
    const groups = Array.from({ length: 10 }, (_, at) => `${'g'.repeat(30)}-${at}`);
    const clusters = Array.from({ length: 25 }, (_, at) => ({ ...GAME, name: `c${at}`, groups }));
    expect(readClusters(clusters)).toMatchObject({ clusters });
  });

  test('are read from a list or its JSON, with defaults filled in', () => {
    const roleArn = 'arn:aws-us-gov:iam::111122223333:role/path/Berth+scaler@x';
    const lists = [
      GAME,
      { ...GAME, region: 'us-gov-west-1', roleArn, groups: ['pool-a', 'a/b(c)@[d]'], pools: ['prod'] },
    ];
    const expected = { clusters: [{ ...GAME, groups: [], pools: [] }, lists[1]] };
    expect(readClusters(lists)).toEqual(expected);
    expect(readClusters(JSON.stringify(lists))).toEqual(expected);
    expect(readClusters([])).toEqual({ clusters: [] });
  });

  test('are identified by region and name, whatever role is used', () => {
    expect(clusterIdOf({ ...GAME })).toBe('eu-central-1/game');
  });

  test.each<[what: string, input: unknown, path: string, says: string]>([
    ['invalid JSON', '[{', '', 'expected a list of clusters as JSON, got "[{"'],
    ['an object instead of a list', { name: 'game' }, '', 'expected a list of clusters, got an object'],
    ['a name that EKS does not accept', [{ ...GAME, name: '-game' }], '[0].name', 'got "-game"'],
    ['a name that is too long', [{ ...GAME, name: 'g'.repeat(101) }], '[0].name', '1 to 100 letters'],
    ['no region', [{ name: 'game' }], '[0].region', 'expected a region such as eu-central-1, it is missing'],
    ['a zone instead of a region', [{ ...GAME, region: 'eu-central-1a' }], '[0].region', 'got "eu-central-1a"'],
    [
      'a user instead of a role',
      [GAME, { name: 'b', region: 'eu-west-1', roleArn: 'arn:aws:iam::1:user/x' }],
      '[1].roleArn',
      'role/',
    ],
    ['a field that is unknown', [{ ...GAME, cluster: 'x' }], '[0].cluster', 'unknown field'],
    ['a wildcard as a group', [{ ...GAME, groups: ['*'] }], '[0].groups[0]', 'got "*"'],
    ['a group with a variable', [{ ...GAME, groups: ['a$b'] }], '[0].groups[0]', '$'],
    ['a question mark in a group', [{ ...GAME, groups: ['a?'] }], '[0].groups[0]', '?'],
    ['a group with a colon', [{ ...GAME, groups: ['a:b'] }], '[0].groups[0]', ':'],
    ['a pool that no plan can name', [{ ...GAME, pools: ['prod*'] }], '[0].pools[0]', 'got "prod*"'],
    ['an external id without a role', [{ ...GAME, externalId: 'studio' }], '[0].externalId', 'only used with roleArn'],
    ['a port that does not exist', [own('https://a.invalid:99999')], '[0].kubernetes.endpoint', ':99999"'],
    ['a password in an endpoint', [own('https://a:b@c.invalid')], '[0].kubernetes.endpoint', 'is not shown'],
    [
      'a token instead of an ARN',
      [own('https://a.invalid', 'x'.repeat(16))],
      '[0].kubernetes.secretArn',
      'is not shown',
    ],
    [
      'one endpoint twice',
      [own('https://a.invalid'), { ...own('https://A.invalid:443/'), name: 'b' }],
      '[1]',
      'same cluster as [0]',
    ],
    [
      'one cluster of AKS in two regions',
      ['a', 'b'].map((region) => ({ name: 'game', region, aks: AKS })),
      '[1]',
      'same cluster as [0]',
    ],
    ['a group with a blank', [{ ...GAME, groups: ['a b'] }], '[0].groups[0]', 'spaces'],
    ['too many groups', [{ ...GAME, groups: Array(11).fill('a') }], '[0].groups', 'at most 10 entries'],
    [
      'the same cluster twice',
      [GAME, { ...GAME, roleArn: ROLE }],
      '[1].name',
      'eu-central-1/game is already listed at [0]',
    ],
    [
      'too many clusters',
      Array.from({ length: 26 }, (_, at) => ({ ...GAME, name: `c${at}` })),
      '',
      'at most 25 clusters',
    ],
    [
      'more JSON than an environment variable holds',
      ['a', 'b', 'c'].map((name) => ({ ...GAME, name, pools: Array(10).fill('p'.repeat(128)) })),
      '',
      'has room for 3600',
    ],
  ])('are rejected with %s', (_, input, path, says) => {
    const read = readClusters(input);
    expect(read).toEqual({ problems: [{ path, message: expect.stringContaining(says) }] });
  });
});
