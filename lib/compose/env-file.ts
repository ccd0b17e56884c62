import { interpolated, VariableError, type Variables } from './variables.ts';

const ENTRY = /[ \t]*(?:export[ \t]+)?([\w.[\]-]+)[ \t]*(?:([=:])[ \t]*|(?=\n|$))/y;
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '"': '"', '\\': '\\', $: '$$' };

export interface EnvFileOptions {
  /** They take precedence over the file's own in its values, and give a value to a name that stands alone. */
  readonly variables: Variables;
  /** True if values are taken as they stand, with quotes and dollar signs. */
  readonly raw?: boolean | undefined;
  /** The message never has the line's text, which may be a password. */
  onProblem(line: number, message: string): void;
}

/** The variables of a `.env` file, by the rules of Compose. */
export function readEnvFile(content: string, { variables, raw, onProblem }: EnvFileOptions): Map<string, string> {
  const text = content.replace(/\r\n?/g, '\n');
  const found = new Map<string, string>();
  const known: Variables = { ...variables, get: (name) => variables.get(name) ?? found.get(name) };
  const lineEnd = (from: number): number => (text.indexOf('\n', from) + 1 || text.length + 1) - 1;
  for (let at = 0, line = 1; at < text.length; line++) {
    let end = lineEnd(at);
    try {
      if (/^\s*(#|$)/.test(text.slice(at, end))) continue;
      ENTRY.lastIndex = at;
      const [, name, equals] = ENTRY.exec(text) ?? [];
      if (name === undefined) throw new VariableError('expected NAME=value, or a comment that begins with #');
      const start = ENTRY.lastIndex;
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
  const unescaped = written.slice(1).replace(/\\(.)/gs, (whole, sign: string) => ESCAPES[sign] ?? whole);
  return interpolated(unescaped, variables);
}
