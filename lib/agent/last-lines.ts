import { groupBy } from '../group-by.ts';
import type { Template } from '../model/template.ts';
import { printable } from '../schema.ts';
import { LAST_LINES } from '../settings/reporter.ts';
import { withoutColors } from '../text.ts';
import { SECRET_NAME, secretFragmentsOf, withoutCredentials } from './redact.ts';

/** An ordinary variable with a shorter value, such as `1`, `false` or `8080`, is not masked: it would hide too much else. */
const MIN_MASKED_VARIABLE_LENGTH = 6;
/** A secret shorter than this is masked only as a whole word, and a shorter fragment of a value is not masked. */
const MIN_MASKED_FRAGMENT_LENGTH = 4;
const BOOLEAN_VALUE = /^(true|false|yes|no|on|off|[01])$/i;
/**
 * Matches AWS secret keys and session tokens. They are masked by pattern, because the agent forgets credentials once it has
 * renewed them.
 */
const LIKE_AWS_KEY = /[A-Za-z0-9+/=]{40,}/g;
const LINE_BREAKS = /[\r\n]/g;

/** The end of a failed task's output for its report, without the values of its secrets, its role and its variables. */
export function lastLinesOf(output: string, secrets: readonly string[], template: Template): string {
  // Mask before truncating, because a value that was cut in two would not be recognized.
  const hidden = valuesToMask(secrets, template);
  const masked = withoutCredentials(maskValues(withoutColors(output), hidden, placeholdersByValue(secrets, template)));
  const text = (template.role === undefined ? masked : masked.replace(LIKE_AWS_KEY, '***')).trimEnd();
  const lines = text.split(/\r*\n|\r/).slice(-LAST_LINES.lines);
  const kept = printable(lines.join('\n'));
  const cut = kept.length > LAST_LINES.length ? `…${kept.slice(1 - LAST_LINES.length)}` : kept;
  // Replace characters that SQS accepts only when escaped, which could make a message with many reports too long.
  return cut.replace(/[\p{Cs}\uFFFE\uFFFF]/gu, '\uFFFD');
}

function valuesToMask(secrets: readonly string[], { environment }: Template): string[] {
  const printedFormsOf = (value: string): string[] =>
    [...secretFragmentsOf(value), JSON.stringify(value.trim()).slice(1, -1)].map((form) =>
      form.replace(LINE_BREAKS, ''),
    );
  const ofVariables = Object.entries(environment).flatMap(([name, value]) =>
    SECRET_NAME.test(name) && !BOOLEAN_VALUE.test(value)
      ? printedFormsOf(value)
      : printedFormsOf(value).filter(({ length }) => length >= MIN_MASKED_VARIABLE_LENGTH),
  );
  return [...new Set([...secrets.flatMap(printedFormsOf), ...ofVariables])].filter(Boolean);
}

/**
 * Maps the value of each ordinary variable to its placeholder, `${NAME}`. A value that is also a secret gets none, because
 * the name would reveal it.
 */
function placeholdersByValue(secrets: readonly string[], { environment }: Template): Map<string, string> {
  const variables = Object.entries(environment);
  const secret = new Set(
    [...secrets, ...variables.flatMap(([name, value]) => (SECRET_NAME.test(name) ? value : []))].flatMap(
      secretFragmentsOf,
    ),
  );
  const named = groupBy(
    variables.filter(([, value]) => !secret.has(value.trim())),
    ([, value]) => value.trim(),
  );
  return new Map([...named].map(([value, same]) => [value, `\${${same.map(([name]) => name).join('|')}}`]));
}

/** Masks `values` in a text. The search ignores line breaks, so that it also finds a value that a program has wrapped. */
function maskValues(text: string, values: readonly string[], masks: ReadonlyMap<string, string>): string {
  const flat = text.replace(LINE_BREAKS, '');
  const isHidden = new Uint8Array(flat.length);
  const places = [...text.matchAll(/[^\r\n]/g)].map(({ index }) => index);
  const isInWord = (from: number, to: number): boolean =>
    /\w/.test(`${text[(places[from] ?? 0) - 1] ?? ''}${text[(places[to - 1] ?? 0) + 1] ?? ''}`);
  for (const value of values) {
    for (let at = flat.indexOf(value); at >= 0; at = flat.indexOf(value, at + 1)) {
      const end = at + value.length;
      if (value.length >= MIN_MASKED_FRAGMENT_LENGTH || !isInWord(at, end)) isHidden.fill(1, at, end);
    }
    // The text may begin in the middle of a value, and a task may have died in the middle of one.
    isHidden.fill(1, 0, overlapOf(value, flat));
    if (!text.endsWith('\n')) isHidden.fill(1, flat.length - overlapOf(flat, value));
    if (flat.length >= LAST_LINES.length && value.includes(flat)) isHidden.fill(1);
  }
  let at = -1;
  return text.replace(/[^\r\n]/g, (character) => {
    at += 1;
    if (!isHidden[at]) return character;
    const continues = (place: number): boolean =>
      !!isHidden[place - 1] && !!isHidden[place] && places[place - 1] === (places[place] ?? 0) - 1;
    if (continues(at)) return '';
    let end = at + 1;
    while (continues(end)) end++;
    return masks.get(flat.slice(at, end)) ?? '***';
  });
}

/** Returns the length of the longest suffix of `first` that is a prefix of `second`, or 0 if that is too short to mask. */
function overlapOf(first: string, second: string): number {
  for (let length = Math.min(first.length, second.length); length >= MIN_MASKED_FRAGMENT_LENGTH; length--) {
    if (second.startsWith(first.slice(-length))) return length;
  }
  return 0;
}
