import { Duration, Stack } from 'aws-cdk-lib';
import * as cloudwatch from 'aws-cdk-lib/aws-cloudwatch';
import { SnsAction } from 'aws-cdk-lib/aws-cloudwatch-actions';
import type * as sns from 'aws-cdk-lib/aws-sns';
import { Construct } from 'constructs';
import { alarmMark } from '../../../lib/store/tables.ts';
import { dashboardName } from '../names.ts';
import { alarmsOf, type Monitored } from './alarms.ts';
import { rowsOf } from './dashboard.ts';
import { withLogs } from './logs.ts';
import { minimalAlarms } from './minimal.ts';
import { scalerAlarms, scalerRows } from './node-scaler.ts';
import type { BerthAlarm } from './parts.ts';
import { schedulerAlarms } from './scheduler.ts';
import { streamAlarms } from './streams.ts';
import { reporterAlarms, reporterRows } from './task-reporter.ts';
import { addWatcher } from './watcher.ts';

interface MonitoringProps extends Monitored {
  /** SNS topic that is notified when an alarm fires and when it clears. Without one, only the console shows alarms. */
  readonly alarmTopic: sns.ITopic | undefined;
  /** True if there is no dashboard, and the node scaler writes no zeros for its problems. */
  readonly isEssential: boolean;
  /** True if there are only the few shared alarms. */
  readonly isMinimal: boolean;
}

/** Source: CloudWatch API reference, "Dashboard body structure". */
const ALARMS_PER_WIDGET = 100;

/** The mark ends the first line. The lines after it are commands. */
function marked(alarm: BerthAlarm, prefix: string): BerthAlarm {
  return {
    ...alarm,
    alarmDescription: alarm.alarmDescription?.replace(/$/m, ` ${alarmMark(prefix)}`) ?? alarmMark(prefix),
  };
}

/** The alarms that somebody must act on, and the dashboard. */
export class Monitoring extends Construct {
  private readonly alarmAction: SnsAction | undefined;

  constructor(scope: Construct, id: string, props: MonitoringProps) {
    super(scope, id);
    const { prefix, settings, scaler, alarmTopic, isEssential } = props;
    const tick = Duration.seconds(settings.scaler.tickSeconds);
    this.alarmAction = alarmTopic && new SnsAction(alarmTopic);
    if (props.isMinimal) {
      const watcher = props.planApplier && addWatcher(this, props);
      // The alarms must not exist while the schedule of the function that writes their metrics is still being created.
      const writer = this.node.tryFindChild('Watcher') ?? scope.node.tryFindChild('NodeScaler');
      if (writer === undefined) return;
      for (const alarm of minimalAlarms(props, watcher))
        this.addAlarm(marked(alarm, prefix)).node.addDependency(writer);
      return;
    }
    const declared = [
      ...alarmsOf(props),
      ...withLogs(streamAlarms(props), props.history?.reaper.fn, props.scheduler?.forwarder),
      ...withLogs(reporterAlarms(props), props.reporter?.fn),
      ...withLogs(schedulerAlarms(props), props.scheduler?.fn, props.scheduler?.forwarder),
      ...(scaler === undefined ? [] : withLogs(scalerAlarms(prefix, { ...scaler, isEssential }, tick), scaler.fn)),
    ];
    const alarms = declared.map((alarm) => this.addAlarm(marked(alarm, prefix)));
    if (isEssential) return;
    const dashboard = new cloudwatch.Dashboard(this, 'Dashboard', {
      dashboardName: dashboardName(prefix, Stack.of(this).region),
    });
    for (let at = 0; at < alarms.length; at += ALARMS_PER_WIDGET) {
      const shown = alarms.slice(at, at + ALARMS_PER_WIDGET);
      dashboard.addWidgets(new cloudwatch.AlarmStatusWidget({ title: 'Alarms', width: 24, height: 4, alarms: shown }));
    }
    const rows = [
      ...rowsOf(props),
      ...reporterRows(props),
      ...(scaler === undefined ? [] : scalerRows(prefix, scaler)),
    ];
    for (const row of rows) dashboard.addWidgets(...row);
  }

  private addAlarm({ id, ...props }: BerthAlarm): cloudwatch.Alarm {
    const alarm = new cloudwatch.Alarm(this, id, {
      comparisonOperator: cloudwatch.ComparisonOperator.GREATER_THAN_OR_EQUAL_TO_THRESHOLD,
      treatMissingData: cloudwatch.TreatMissingData.NOT_BREACHING,
      ...props,
    });
    if (this.alarmAction !== undefined) {
      alarm.addAlarmAction(this.alarmAction);
      alarm.addOkAction(this.alarmAction);
    }
    return alarm;
  }
}
