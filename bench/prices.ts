/** When `PRICES` were AWS's list prices. */
export const PRICES_OF = 'December 2026';

/** List prices of us-east-1 in dollars, without free tiers. Run `npm run cost` after a change. */
export const PRICES = {
  /** Lambda on arm64. */
  gbSecond: 0.000_013_333_4,
  invocation: 0.2e-6,
  scheduledStart: 1e-6,
  trace: 5e-6,
  logGb: 0.5,
  /** DynamoDB on demand. */
  writeUnit: 0.625e-6,
  readUnit: 0.125e-6,
  queueRequest: 0.4e-6,
  fifoRequest: 0.5e-6,
  keyRequest: 3e-6,
  /** A metric that is read with GetMetricData. */
  metricRead: 10e-6,
  natHour: 0.045,
  natGb: 0.045,
  /** An interface endpoint, in each of its zones. */
  endpointHour: 0.01,
  /** The rest is for a month. An alarm pays for each metric that it reads. */
  alarmMetric: 0.1,
  customMetric: 0.3,
  dashboard: 3,
  key: 1,
  tableGb: 0.25,
  recoveryGb: 0.2,
} as const;
