import type { OpenPlan } from '../../client/index.ts';
import { fields, time } from '../frame/table.ts';

export function openPlanText(pool: string, open: OpenPlan): string {
  return fields([
    ['plan', open.planId],
    ['pool', pool],
    ['status', `open: ${progressText(open)}`],
    ['opened', time(open.openedAt)],
  ]);
}

export function openPlanLine(open: OpenPlan): string {
  return `${open.planId} since ${time(open.openedAt)}: ${progressText(open)}`;
}

function progressText(open: OpenPlan): string {
  if (open.phase === 'undecided') return `not decided yet, attempt ${open.tries}`;
  return `committed at index ${open.index}, at least ${open.done} of ${open.total} operations written`;
}
