import {
  DescribeDBInstancesCommand,
  RDSClient,
  StartDBInstanceCommand,
  StopDBInstanceCommand,
} from '@aws-sdk/client-rds';
import { mockClient } from 'aws-sdk-client-mock';

type Phase = readonly [minute: number, status: string];

const WEEK_MINUTES = 7 * 1440;

/**
 * One instance of RDS, which answers every RDSClient of the process. Only an available instance can be stopped, and only a
 * stopped one started. RDS starts it by itself after seven days. Source: the page on stopping an instance in the guide of RDS.
 * The times are guesses.
 */
export class RdsInstance {
  readonly #minute: () => number;
  /** In the order of time, including those to come. */
  #phases: Phase[] = [[Number.NEGATIVE_INFINITY, 'available']];

  constructor(minute: () => number) {
    this.#minute = minute;
    const rds = mockClient(RDSClient);
    rds.on(DescribeDBInstancesCommand).callsFake(() => ({
      DBInstances: [{ DBInstanceStatus: this.statusAt(minute()), PreferredBackupWindow: '03:00-03:30' }],
    }));
    rds.on(StartDBInstanceCommand).callsFake(() => this.#change('stopped', startFrom(0)));
    rds
      .on(StopDBInstanceCommand)
      .callsFake(() => this.#change('available', [[0, 'stopping'], [10, 'stopped'], ...startFrom(10 + WEEK_MINUTES)]));
  }

  statusAt(minute: number): string {
    return this.#phases.findLast(([from]) => from <= minute)?.[1] ?? '';
  }

  /** The minute of the next change of its status. */
  nextChange(): number {
    return this.#phases.find(([from]) => from > this.#minute())?.[0] ?? Number.POSITIVE_INFINITY;
  }

  #change(needed: string, phases: readonly Phase[]): object {
    const now = this.#minute();
    if (this.statusAt(now) !== needed)
      throw Object.assign(new Error(`it is not ${needed}`), { name: 'InvalidDBInstanceStateFault' });
    const coming = phases.map(([after, status]): Phase => [now + after, status]);
    this.#phases = [...this.#phases.filter(([from]) => from <= now), ...coming];
    return {};
  }
}

function startFrom(minute: number): Phase[] {
  return [
    [minute, 'starting'],
    [minute + 8, 'backing-up'],
    [minute + 11, 'available'],
  ];
}
