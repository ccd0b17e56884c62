/** Pieces of text that messages, answers and commands share. */

/** `1 task`, `3 tasks`. */
export function countedNoun(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? '' : 's'}`;
}

/** `40 s`, `12 min`, `3 h`, `2 d`. */
export function ageText(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 2 * 3600) return `${Math.floor(seconds / 60)} min`;
  return seconds < 48 * 3600 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86_400)} d`;
}

/** Lists the first `most` of `names` for a message and counts the others: `a, b and 3 more`. */
export function listed(names: readonly string[], most: number): string {
  const more = names.length - most;
  const named = names.slice(0, most).join(', ');
  return more > 0 ? `${named} and ${more} more` : named;
}

/**
 * The one of `names` that `written` nearly is: it differs in case, in `_`, `-`, `.` and blanks, and by at most one letter
 * that is added, left out, replaced or swapped with the next. Undefined if it is one of them, or near none.
 */
export function nearMissOf(written: string, names: readonly string[]): string | undefined {
  if (names.includes(written)) return undefined;
  const bare = bareOf(written);
  return names.find((name) => bareOf(name) === bare) ?? names.find((name) => isOneApart(bareOf(name), bare));
}

function bareOf(name: string): string {
  return name
    .normalize('NFKC')
    .toLowerCase()
    .replace(/[\s_.-]/g, '');
}

function isOneApart(one: string, other: string): boolean {
  let same = 0;
  while (same < one.length && one[same] === other[same]) same++;
  const [a, b] = [one.slice(same), other.slice(same)];
  const isSwap = a[0] === b[1] && a[1] === b[0] && a.slice(2) === b.slice(2);
  return isSwap || a.slice(1) === b.slice(1) || a.slice(1) === b || a === b.slice(1);
}

/** `text` as one word of a POSIX shell. Use it for every name and path in a command that is printed for pasting. */
export function shellWord(text: string): string {
  return /^[\w@%+:,./-][\w@%+=:,./-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** A command that is offered for pasting must reach the same deployment. One that works without any stays as it is. */
export function withPrefix(command: string, prefix: string | undefined): string {
  const needsIt = prefix !== undefined && /^berth (?!--version|scaler manifests)/.test(command);
  return needsIt ? `${command} --prefix ${prefix}` : command;
}

/** A status whose problems offer such commands. */
export function statusWithPrefix<T extends { readonly problems: readonly { readonly next: string }[] }>(
  status: T,
  prefix: string | undefined,
): T {
  return { ...status, problems: status.problems.map((one) => ({ ...one, next: withPrefix(one.next, prefix) })) };
}

/** An explanation that offers such commands. */
export function whyWithPrefix<T extends { readonly next: readonly string[] }>(why: T, prefix: string | undefined): T {
  return { ...why, next: why.next.map((command) => withPrefix(command, prefix)) };
}

/** A program's output without the terminal sequences that set colors and styles. */
export function withoutColors(output: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: such a sequence begins with ESC
  return output.replace(/\u001b\[[\d;]*m/g, '');
}
