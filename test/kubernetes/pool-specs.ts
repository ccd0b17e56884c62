/** Specs of GameServerNodes at and beyond the bounds of each field, by a name. Undefined: the object has no spec. */
export type PoolSpecs = Readonly<Record<string, unknown>>;

const CA = 'LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUI=';
const SCHEDULE = { name: 'e', timezone: 'Europe/Berlin', cron: '0 17 * * FRI', durationMinutes: 60, replicas: 3 };
const OVERRIDE = { name: 'o', start: '2027-03-01T08:00:00Z', end: '2027-03-02T08:00:00Z', replicas: 3 };

const EMOJI = '😀';

function times<T>(count: number, make: (at: number) => T): readonly T[] {
  return Array.from({ length: count }, (_, at) => make(at));
}

/** A spec for each value of one field. The names show the values. */
function each(field: string, values: readonly unknown[], specOf: (value: unknown) => unknown): PoolSpecs {
  const nameOf = (value: unknown) => `${field} ${value === undefined ? 'missing' : short(JSON.stringify(value))}`;
  return Object.fromEntries(values.map((value) => [nameOf(value), specOf(value)]));
}

function short(text: string): string {
  return text.length <= 60 ? text : `${text.slice(0, 30)}… of ${text.length}`;
}

const withField = (field: string) => (value: unknown) => ({ replicas: 3, [field]: value });
const withSchedule = (field: string) => (value: unknown) => ({
  replicas: 3,
  schedules: [{ ...SCHEDULE, [field]: value }],
});
const withOverride = (field: string) => (value: unknown) => ({
  replicas: 3,
  overrides: [{ ...OVERRIDE, [field]: value }],
});
const withHook = (hook: object) => ({ replicas: 3, provider: 'custom', grpcHook: { caBundle: CA, ...hook } });
const withHookField = (field: string) => (value: unknown) => withHook({ address: 'hook:443', [field]: value });

const whole: PoolSpecs = {
  ...each('spec', [undefined, null, {}, [], 'x'], (spec) => spec),
  ...each('replicas', [0, -1, 10_000, 10_001, 1.5, '3', null, true], (replicas) => ({ replicas })),
  ...each('provider', ['auto', 'eks', 'gcp', 'EKS', '', null], withField('provider')),
  ...each('paused', [true, 'true', null], withField('paused')),
  ...each(
    'maxGameServerDeletesPerTick',
    [0, -1, Number.MAX_SAFE_INTEGER, null],
    withField('maxGameServerDeletesPerTick'),
  ),
  ...each('drainWarningSeconds', [0, 31_622_400, 31_622_401], withField('drainWarningSeconds')),
  ...each('minReplicas', [1], withField('minReplicas')),
};

const entries = (count: number) => Object.fromEntries(times(count, (at) => [`k${at}`, 'v']));

const configs: PoolSpecs = {
  ...each('nodepool of gke', [undefined, '', 'games', 'Games', 'a/b', 'a'.repeat(40), 'a'.repeat(41)], (nodepool) => ({
    replicas: 3,
    provider: 'GKE',
    config: nodepool === undefined ? {} : { nodepool },
  })),
  ...each('maxNodes of aks', ['0', '99999', '100000', '', '-1', '1e3'], (maxNodes) => ({
    replicas: 3,
    provider: 'aks',
    config: { nodepool: 'games', maxNodes },
  })),
  'gke with nodegroup': { replicas: 3, provider: 'gke', config: { nodepool: 'games', nodegroup: 'games' } },
  'gke with growDuringUpdate': { replicas: 3, provider: 'gke', config: { nodepool: 'games' }, growDuringUpdate: true },
  'aks with growDuringUpdate': { replicas: 3, provider: 'aks', config: { nodepool: 'games' }, growDuringUpdate: true },
  ...each(
    'config',
    [
      null,
      {},
      { a: 5 },
      { replaceIneligible: true },
      { nodegroup: null },
      { '': 'x' },
      { ['k'.repeat(128)]: 'x' },
      { ['k'.repeat(129)]: 'x' },
      { a: 'v'.repeat(1_024) },
      { a: 'v'.repeat(1_025) },
      { a: 'ü'.repeat(1_024) },
      { a: EMOJI.repeat(1_024) },
      { a: EMOJI.repeat(513) },
      entries(64),
      entries(65),
      JSON.parse('{"__proto__":"x"}'),
      { constructor: 'x' },
    ],
    withField('config'),
  ),
  ...each(
    'config of minikube',
    [
      { nodeSelector: 'a=b,c=d' },
      { nodeSelector: '' },
      { nodeSelector: 'a in (b)' },
      { nodeSelector: 'a=b,a=c' },
      { pool: 'games' },
      { pool: 'a b' },
      { replaceIneligible: 'true' },
      { replaceIneligible: 'maybe' },
    ],
    (config) => ({ replicas: 3, provider: 'minikube', config }),
  ),
  ...each('provider with two groups', ['eks', 'auto'], (provider) => {
    return { replicas: 3, provider, config: { nodegroup: 'a', autoScalingGroup: 'b' } };
  }),
};

const CRONS = [
  '* * * * *',
  '*/5 * * * *',
  '0 17 * * FRI',
  '0 17 * * 7',
  '0 0 30 2 *',
  '0 0 31 4,6 *',
  '0 16 */2 * SAT',
  '0 16 1-31/2 * sat',
  '0 16 32 13 8',
  '@daily',
  '0 0 17 * * FRI',
  '60 * * * *',
  '0 24 * * *',
  '0 17 * * FRI#2',
  '0 17 L * *',
  'TZ=UTC 0 17 * * *',
  ' 0 17 * * 1 ',
  '0 17 * * 5-1',
  '0 17 ? * *',
  '1/5 * * * *',
  '0 17 * * SUN-SUN',
  '0\t17 * * 1',
  ' ',
  undefined,
];

const ZONES = [
  'UTC',
  'Europe/Berlin',
  'europe/berlin',
  'EST',
  'CET',
  'Etc/GMT+12',
  '+02:00',
  'Europe/Nowhere',
  'Local',
];

const DAYS = [
  'Mon-Fri',
  'sat,sun',
  'Fri-Mon',
  ' monday - WEDNESDAY, Sun ',
  null,
  '',
  'Mo',
  'Mon,',
  'Mon Tue',
  '1-5',
  ['Mon'],
];
const TIMES = [
  '6:30',
  '06:30',
  '0:00',
  '23:59',
  '24:00',
  '24:01',
  '8',
  '8:0',
  '8:60',
  '008:00',
  '8:00\n',
  '7pm',
  '',
  390,
];
const SKIPPED = [
  '2027-12-24',
  '2027-12-27..2028-01-31',
  '2027-12-24..2027-12-24',
  '2027-12-31..2027-12-27',
  '2027-12-27..31',
  '2027-12-27..',
  '2027-12-01..2027-12-02..2027-12-03',
  '2027-02-29',
  '2028-02-29',
  '2000-02-29',
  '2100-02-29',
  '2027-04-30',
  '2027-04-31',
  '2027-13-01',
  '24.12.2027',
  '2027-12-24T00:00:00Z',
  '2027-12-24\n',
  '',
];
const FORMS = [
  {},
  { days: 'Mon' },
  { from: '8:00' },
  { to: '8:00' },
  { from: '22:00', to: '6:00' },
  { from: '8:00', to: '08:00' },
  { cron: '0 8 * * *' },
  { durationMinutes: 60 },
  { from: '8:00', durationMinutes: 60 },
  { cron: '0 8 * * *', to: '9:00' },
  { days: 'Mon', cron: '0 8 * * *', durationMinutes: 60 },
];
const withTimes = (form: unknown): object => ({
  replicas: 3,
  schedules: [{ name: 'e', timezone: 'UTC', replicas: 3, ...(form as object) }],
});

const schedules: PoolSpecs = {
  ...each('schedules', [null, [], {}, [null], [SCHEDULE, SCHEDULE]], withField('schedules')),
  ...each('number of schedules', [50, 51], (count) => {
    return { replicas: 3, schedules: times(Number(count), (at) => ({ ...SCHEDULE, name: `s${at}` })) };
  }),
  ...each(
    'schedule name',
    ['', 'n'.repeat(63), 'n'.repeat(64), EMOJI.repeat(63), EMOJI.repeat(32)],
    withSchedule('name'),
  ),
  ...each('cron', CRONS, withSchedule('cron')),
  ...each('timezone', [...ZONES, 'US/Pacific', ' Europe/Berlin', 'x'.repeat(65)], withSchedule('timezone')),
  ...each('leadSeconds', [null, 86_400, 86_401], withSchedule('leadSeconds')),
  ...each('maxReplicas', [null, 0, 100, 10_001], withSchedule('maxReplicas')),
  ...each('durationMinutes', [0, 11_520, 11_521, 1.5], withSchedule('durationMinutes')),
  ...each('suspend', [true], withSchedule('suspend')),
  ...each('except', [null, [], '2027-12-24', [20271224], [null]], withSchedule('except')),
  ...each('entry of except', SKIPPED, (entry) => withSchedule('except')([entry])),
  ...each('number of skipped dates', [100, 101], (count) =>
    withSchedule('except')(times(Number(count), () => '2027-12-24')),
  ),
  ...each('maxReplicas beside replicas', [null, 2, 3, 12, 10_001], (maxReplicas) => ({ replicas: 3, maxReplicas })),
  ...each('maxReplicas beside no replicas', [0, 3], (maxReplicas) => ({ replicas: 0, maxReplicas })),
  ...each('maxReplicas of a floor', [null, 2, 3, 10_001], (maxReplicas) => {
    return { replicas: 3, overrides: [{ ...OVERRIDE, floor: true, maxReplicas }] };
  }),
  ...each('floor beside maxReplicas', [undefined, false], (floor) => {
    return { replicas: 3, overrides: [{ ...OVERRIDE, floor, maxReplicas: 5 }] };
  }),
  ...each('days', DAYS, (days) => withTimes({ days, from: '8:00', to: '19:00' })),
  ...each('from', TIMES, (from) => withTimes({ from, to: '19:00' })),
  ...each('to', TIMES, (to) => withTimes({ from: '06:30', to })),
  ...each('times', FORMS, withTimes),
  ...each('shrink times', FORMS, (form) => ({
    replicas: 3,
    shrinkWindows: [{ name: 'w', timezone: 'UTC', ...(form as object) }],
  })),
};

const STARTS = [
  '2027-03-01T08:00:00+01:00',
  '2027-03-01T08:00:00.5Z',
  '2027-03-01t08:00:00z',
  '2027-03-01 08:00:00Z',
  '2027-03-01T08:00:00',
  '2027-03-01',
  '2027-03-01T08:00Z',
  '2027-02-29T08:00:00Z',
  '2027-02-30T08:00:00Z',
  '2027-03-01T24:00:00Z',
  '2027-03-01T08:00:60Z',
  '0000-01-01T00:00:00Z',
  '0001-01-01T00:00:00Z',
  '0000-01-01T00:00:00+01:00',
  '2027-03-01T08:00:00+0100',
  '2027-03-01T08:00:00+25:00',
  '2027-03-01T08:00:00+23:59',
  '2027-03-01T08:00:00-00:00',
  '2027-03-01T08:00:00.1234567890Z',
  '2027-03-01T08:00:00,5Z',
  '2027-03-01T08:00:00Z ',
  '2027-3-1T08:00:00Z',
  '12027-03-01T08:00:00Z',
  '',
  5,
];

const overrides: PoolSpecs = {
  ...each('number of overrides', [100, 101], (count) => {
    return { replicas: 3, overrides: times(Number(count), (at) => ({ ...OVERRIDE, name: `o${at}` })) };
  }),
  ...each('start', STARTS, (start) => {
    return { replicas: 3, overrides: [{ ...OVERRIDE, start, end: '9999-01-01T00:00:00Z' }] };
  }),
  ...each('end', [OVERRIDE.start, '2026-03-01T08:00:00Z', '9999-12-31T23:59:59-01:00', undefined], withOverride('end')),
};

const SERVICE = { name: 'a', namespace: 'b' };

const ADDRESSES = ['hook', 'hook:0', 'hook:99999', '[::1]:443', 'hook:443\n', 'https://hook:443', undefined];

const BUNDLES = [
  undefined,
  '-----BEGIN CERTIFICATE-----',
  'LS0tLS1CRUdJTiBD\nRVJUSUZJQ0FURS0=\n',
  'LS0tLS1CRUdJTiBD\u00a0RVJUSUZJQ0FURS0=',
  'LS0tLS1CRUdJTiBD\u000bRVJUSUZJQ0FURS0=',
  'LS0tLS1CRUdJT'.padEnd(100_000, 'A'),
  'LS0tLS1CRUdJT'.padEnd(100_001, 'A'),
];

const hooks: PoolSpecs = {
  'a hook': withHook({ address: 'hook:443' }),
  'a hook of minikube': { ...withHook({ address: 'hook:443' }), provider: 'minikube' },
  'custom without a hook': { replicas: 3, provider: 'custom' },
  'a hook with address and service': withHook({ address: 'hook:443', service: SERVICE }),
  'a hook with a service': withHook({ service: SERVICE }),
  'a hook with a service, and null for the address': withHook({ address: null, service: SERVICE }),
  'a hook with port 0 of a service': withHook({ service: { ...SERVICE, port: 0 } }),
  'a hook with a bad name of a service': withHook({ service: { name: 'A b/c', namespace: '..' } }),
  ...each('address', ADDRESSES, withHookField('address')),
  ...each('caBundle', BUNDLES, withHookField('caBundle')),
  ...each('port', [null, 65_536], withHookField('port')),
  ...each('insecure', [true], withHookField('insecure')),
};

const { replicas: _, ...WINDOW } = SCHEDULE;

const limits: PoolSpecs = {
  ...each(
    'buffer',
    [{}, { places: 1 }, { percent: 100 }, { percent: 20, maxReplicas: 2 }, { percent: 20, maxReplicas: 3 }],
    withField('buffer'),
  ),
  ...each(
    'sessions',
    ['none', 'all', {}, { podSelector: 'game', allocatedWhen: 'state!=idle' }, { podSelector: 'a b' }],
    withField('sessions'),
  ),
  ...each('protectWhile', [{}, { counter: 'a' }, { counter: 'a', list: 'b' }], withField('protectWhile')),
  ...each('rotate', [{}, { annotation: 'a' }, { awayFrom: 'old' }], withField('rotate')),
  ...each('shrinkWindows', [[WINDOW], [WINDOW, WINDOW], [{ ...WINDOW, cron: '@daily' }]], withField('shrinkWindows')),
  ...each('taints', ['a, b=c:NoExecute', 'a:Never', ''], (taints) => ({ replicas: 3, config: { taints } })),
  ...each('nodegroups', ['new, old', 'old', 'a,b', 'old,,a', 'old,a,b,c,d,e'], (nodegroups) => {
    return { replicas: 3, provider: 'eks', config: { nodegroups }, rotate: { awayFrom: 'old' } };
  }),
  ...each('options of AWS with', ['auto', 'asg', 'minikube'], (provider) => {
    return { replicas: 3, provider, protectFromScaleIn: true, growDuringUpdate: true };
  }),
};

export const POOL_SPECS: PoolSpecs = { ...whole, ...configs, ...schedules, ...overrides, ...hooks, ...limits };
