import type { VNode } from 'preact';
import { oldestRead, useShownAnswers } from '../answers.ts';
import { clock } from '../format.ts';
import { Ago } from './basics.tsx';

/** The age of the oldest data on the page. */
export function PageAge(): VNode | null {
  const readAt = oldestRead(useShownAnswers());
  if (readAt === undefined) return null;
  return (
    <span class="soft">
      Read <Ago at={readAt} />
    </span>
  );
}

/** The one notice of a page whose data cannot be renewed. It stays in view while the page scrolls. */
export function StaleNotice(): VNode | null {
  const stale = useShownAnswers().filter(({ trouble, readAt, isCutOff }) => isCutOff || (trouble && readAt));
  const { trouble } = stale.find(({ isCutOff }) => isCutOff) ?? stale[0] ?? {};
  if (trouble === undefined) return null;
  const readAt = oldestRead(stale);
  return (
    <p class="notice bad stale" role="alert">
      {readAt !== undefined && <strong>Out of date: last updated {clock(readAt)}.</strong>} {trouble}
    </p>
  );
}
