import { counted } from './numbers.ts';
import type { OfficeSample } from './office-hours/office.ts';
import { playWeek } from './office-hours/play.ts';
import { officePage, officeParts, weekBars } from './office-hours/report.ts';
import { officeSummaryOf } from './office-hours/summary.ts';
import { DAY_MINUTES, DAY_NODES, PEAK, weekTime } from './office-hours/week.ts';
import type { DemoOptions } from './options.ts';
import { type DisplayOptions, displayOf } from './report/display.ts';
import { partsText } from './report/parts.ts';
import { jsonText, writeAsked } from './report/written-file.ts';

export interface OfficeHoursDemo extends DisplayOptions, Pick<DemoOptions, 'json' | 'report'> {
  readonly signal: AbortSignal;
  /** Default: a week. */
  readonly days?: number;
}

/** Plays the week, prints its summary, and writes the files that the user asked for. Answers the exit status. */
export async function officeHoursDemo(options: OfficeHoursDemo): Promise<0 | 1> {
  const { days = 7, signal, output } = options;
  const display = displayOf<OfficeSample>(options, ({ minute }) => [
    minute,
    days * DAY_MINUTES,
    // Only the day, because a count of machines from the middle of a shrink would read as a fault.
    weekTime(minute - (minute % DAY_MINUTES)),
  ]);
  display.step(
    `running ${counted(days, 'day')} on a simulated EKS cluster: ${DAY_NODES} to ${PEAK} nodes in office hours, none at night`,
  );
  const week = await playWeek({ days, signal, onSample: display.progress }).finally(display.end);
  const summary = officeSummaryOf(week, days);
  output.write(`\n${weekBars(week.samples, days)}\n\n${partsText(officeParts(summary))}\n`);
  await writeAsked(options, 'summary', options.json, () => jsonText(summary));
  await writeAsked(options, 'report', options.report, () => officePage(summary, week.samples));
  return summary.exitStatus;
}
