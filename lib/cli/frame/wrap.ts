/** A command stays on one line, so that it can be pasted. It stands in backticks, or ends the text. */
const WORD = /`[^`]*`\S*|(?:aws|berth|kubectl) .*|\S+/g;

/** `text` after `head`, broken between words into lines of `columns` that are indented as far as `head` is long. */
export function wrapped(head: string, text: string, columns: number | undefined): string {
  if (!columns) return head + text;
  const lines: string[] = [];
  for (const word of text.match(WORD) ?? []) {
    const fits = lines.length > 0 && `${head}${lines.at(-1)} ${word}`.length <= columns;
    lines.push(fits ? `${lines.pop()} ${word}` : word);
  }
  return head + lines.join(`\n${' '.repeat(head.length)}`);
}
