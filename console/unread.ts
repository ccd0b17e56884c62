import type { Unread } from '../lib/client/index.ts';
import type { Answer } from './answers.ts';
import { counted } from './format.ts';

/** What a page says in the place of data that was not read. */

/** The kinds of unread parts that leave each list of the status incomplete. */
const KINDS: Readonly<Record<'pools' | 'services' | 'groups' | 'backlog', readonly Unread['kind'][]>> = {
  pools: ['pools', 'pool'],
  services: ['pools', 'pool', 'services'],
  groups: ['groups'],
  backlog: ['queue'],
};

/** True if nothing can be missing from that list of the status. */
export function isWhole(unread: readonly Unread[], list: keyof typeof KINDS): boolean {
  return !unread.some(({ kind }) => KINDS[list].includes(kind));
}

/** What an empty list says. Unless it is whole, it may only look empty. */
export function emptyText(whole: boolean, text: string): string {
  return whole ? text : 'Nothing to show, because some data could not be read.';
}

/** The number of things in a list, which is only a lower bound unless the list is whole. */
export function countText(whole: boolean, count: number, noun: string): string {
  if (whole) return counted(count, noun);
  return count === 0 ? `${noun}s not known` : `at least ${counted(count, noun)}`;
}

/** An answer that a view can do without, if it has never been read. The page's own notice covers the other troubles. */
export function unreadOf(what: string, { value, trouble, isCutOff }: Answer<unknown>): Unread[] {
  return value === undefined && trouble !== undefined && !isCutOff ? [{ what, reason: trouble }] : [];
}

/** Most parts that one notice names. */
const MOST_NAMED = 3;

/** Joins the parts that were not read for the same reason, so that one cause gives one notice. */
export function byReason(unread: readonly Unread[]): Unread[] {
  return [...new Set(unread.map(({ reason }) => reason))].map((reason) => {
    const names = unread.filter((part) => part.reason === reason).map(({ what }) => what);
    const more = names.length > MOST_NAMED ? ` and ${names.length - MOST_NAMED} more` : '';
    return { what: names.slice(0, MOST_NAMED).join(', ') + more, reason };
  });
}
