import { interpolated, VariableError, type Variables } from './variables.ts';

/** Compose also skips a no-break space, which comes with text that was pasted from a web page. */
const BLANKS = '[ \\t\\v\\f\\u0085\\u00a0]*';
const START = `${BLANKS}(?:export[ \\t]+)?`;
const ENTRY = new RegExp(`${START}([\\p{L}\\p{N}_.[\\]-]+)${BLANKS}(?:([=:])${BLANKS}|(?=\\n|$))`, 'uy');
const RAW_ENTRY = new RegExp(`${START}([^\\s\\u0085=]+)${BLANKS}(?:(=)|(?=\\n|$))`, 'uy');
const ESCAPES: Readonly<Record<string, string>> = {
  ...{ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' },
  ...{ '"': '"', '\\': '\\', $: '$$' },
};
const UNSET = 'a variable is not set, and counts as empty. To keep a dollar sign, put the value in single quotes';

export interface EnvFileOptions {
  /** They take precedence over the file's own in its values, and give a value to a name that stands alone. */
  readonly variables: Omit<Variables, 'onUnset'>;
  /** The variables of earlier files. The file's own take precedence over them. */
  readonly earlier?: ReadonlyMap<string, string> | undefined;
  /** True if values are taken as they stand, with quotes and dollar signs. */
  readonly raw?: boolean | undefined;
  /** The message never has the line's text, which may be a password. */
  onProblem(line: number, message: string): void;
  /** A warning does not name the variable, which may be the rest of a password with a dollar sign. */
  onWarning?(line: number, message: string): void;
}

/** The variables of a `.env` file, by the rules of Compose. */
export function readEnvFile(content: string, options: EnvFileOptions): Map<string, string> {
  const { variables, earlier, raw, onProblem, onWarning } = options;
  const entry = raw ? RAW_ENTRY : ENTRY;
  const text = content.replace(/\r\n?/g, '\n');
  const found = new Map<string, string>();
  let line = 1;
  const known: Variables = {
    room: variables.room,
    onUnset: () => onWarning?.(line, UNSET),
    get: (name) => variables.get(name) ?? found.get(name) ?? earlier?.get(name),
  };
  const lineEnd = (from: number): number => (text.indexOf('\n', from) + 1 || text.length + 1) - 1;
  for (let at = 0; at < text.length; line++) {
    let end = lineEnd(at);
    try {
      if (/^\s*(#|$)/.test(text.slice(at, end))) continue;
      entry.lastIndex = at;
      const [, name, equals] = entry.exec(text) ?? [];
      if (name === undefined) {
        onProblem(line, 'expected NAME=value, or a comment that begins with #');
        continue;
      }
      const start = entry.lastIndex;
      const quote = !raw && equals && /["']/.test(text[start] ?? '') ? closingQuote(text, start) : undefined;
      if (quote !== undefined) {
        end = lineEnd(quote);
        if (!/^\s*(#|$)/.test(text.slice(quote + 1, end))) throw new VariableError('text follows the closing quote');
      }
      const written = text.slice(start, quote ?? end);
      const value = equals ? (raw ? written : valueIn(written, quote !== undefined, known)) : variables.get(name);
      if (value !== undefined) found.set(name, value);
    } catch (error) {
      if (!(error instanceof VariableError)) throw error;
      onProblem(line, error.message);
    } finally {
      line += text.slice(at, end).split('\n').length - 1;
      at = end + 1;
    }
  }
  return found;
}

function closingQuote(text: string, start: number): number {
  for (let at = start + 1; at < text.length; at += text[at] === '\\' ? 2 : 1) if (text[at] === text[start]) return at;
  throw new VariableError('a quote is not closed');
}

/** A quoted value still has its first quote. */
function valueIn(written: string, isQuoted: boolean, variables: Variables): string {
  if (!isQuoted) return interpolated((written.split(' #', 1)[0] ?? '').trimEnd(), variables);
  if (written.startsWith("'")) return written.slice(1).replaceAll("\\'", "'");
  const unescaped = written
    .slice(1)
    .replace(/\\(0[0-3][0-7]{2}|.)/gs, (whole, sign: string) =>
      sign.length > 1 ? String.fromCharCode(Number.parseInt(sign, 8)) : (ESCAPES[sign] ?? whole),
    );
  return interpolated(unescaped, variables);
}
