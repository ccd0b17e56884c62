import { Composer, CST, type Document, isMap, isScalar, isSeq, Lexer, type ParsedNode, Parser } from 'yaml';
import { tooDeepText } from '../json-syntax.ts';
import { FileError } from './bytes.ts';
import { INPUT_LIMITS } from './limits.ts';
import { addFound, type Found, type Source, TextError } from './source.ts';
import { YamlValues } from './yaml-values.ts';

/** The documents of a YAML text. Empty ones, such as those with nothing but a comment, are left out, as kubectl does. */
export function yamlDocuments(source: Source): Found[] {
  rejectLarge(source);
  const found: Found[] = [];
  const values = new YamlValues(source);
  const add = (node: ParsedNode, value: unknown, entry?: number) => {
    const walk: Found['walk'] = (visit) => walkFrom(node, [], node.range[0], visit);
    addFound(found, { start: node.range[0], entry, value: () => value, walk }, source);
  };
  for (const { contents } of composed(source)) {
    const value = values.ofDocument(contents);
    if (contents === null || value === null) continue;
    if (!source.kind.lists || !isSeq(contents)) add(contents, value);
    else for (const [at, item] of contents.items.entries()) add(item, (value as unknown[])[at], at);
  }
  return found;
}

/** Counts before anything is built, so that a text past a limit costs neither time nor memory. */
function rejectLarge({ name, text, kind }: Source): void {
  const { yamlBytes } = INPUT_LIMITS;
  const yamlTokens = kind.tokens ?? INPUT_LIMITS.yamlTokens;
  const advice = 'split it, or write it as JSON';
  if (Buffer.byteLength(text) > yamlBytes) {
    throw new FileError(name, `is longer than ${yamlBytes} bytes of YAML; ${advice}`);
  }
  if (text.length <= yamlTokens) return;
  let tokens = 0;
  for (const token of new Lexer().lex(text)) {
    if (token === CST.SCALAR || token === CST.DOCUMENT || ++tokens <= yamlTokens) continue;
    throw new FileError(name, `has more than ${yamlTokens} tokens of YAML; ${advice}`);
  }
}

/** Causes and mends by the parser's codes. Its own messages may quote the text, which may hold secrets. */
const MISTAKES: Readonly<Record<string, string>> = {
  TAB_AS_INDENT: 'it is indented with a tab: use spaces',
  BAD_INDENT: 'the indentation is wrong, or a bracket is not closed: line it up with its neighbours',
  BLOCK_AS_IMPLICIT_KEY: 'a field begins inside a value: correct the indentation, or quote a string that has ": "',
  MULTILINE_IMPLICIT_KEY: 'a name runs over several lines: add ": " after it, or correct the indentation',
  MISSING_CHAR: 'a quote, bracket, comma, dash or ": " is missing, here or just before',
  BAD_DQ_ESCAPE:
    'this backslash does not start a valid escape sequence: write \\\\ for a backslash, or use single quotes',
  BAD_SCALAR_START: 'a string cannot begin with this character: put it in quotes',
  BAD_ALIAS: 'an alias or anchor has no name: put a string that begins with * or & in quotes',
};
const OTHER_MISTAKE = 'this character is not expected here: check the brackets, quotes and indentation';

/** The mistake in the line at `offset`, if it is one that comes from pasting out of a web page or a chat. */
function pasted(text: string, offset: number): string | undefined {
  const [line = ''] = text.slice(text.lastIndexOf('\n', offset) + 1).split('\n', 1);
  if (line.startsWith('```')) return 'the line is a Markdown code fence: remove it';
  return line.includes('\u00a0') ? 'the line has a no-break space (U+00A0): use an ordinary space' : undefined;
}

/** A no-break space after a colon makes the line one string, which the parser notices only after the comments below it. */
function startOfMistake(text: string, offset: number): number {
  for (let end = text.lastIndexOf('\n', offset - 1); end > 0; ) {
    const start = text.lastIndexOf('\n', end - 1) + 1;
    const line = text.slice(start, end).trimStart();
    if (line !== '' && !line.startsWith('#')) return /^[\w.-]+:\u00a0/.test(line) ? start : offset;
    end = start - 1;
  }
  return offset;
}

function* composed(source: Source): Generator<Document.Parsed> {
  let first: TextError | undefined;
  const fail = (noticedAt: number, code: string): never => {
    const offset = startOfMistake(source.text, noticedAt);
    const what = source.kind.dialect === 'kubeconfig' ? 'is not valid YAML' : 'is neither YAML nor JSON';
    first ??= new TextError(
      source,
      offset,
      `${what}: ${pasted(source.text, offset) ?? MISTAKES[code] ?? OTHER_MISTAKE}`,
    );
    throw first;
  };
  // The library's own test of unique keys takes quadratic time.
  const composer = new Composer({ schema: 'core', uniqueKeys: false, merge: false, resolveKnownTags: false });
  // By itself the composer goes on after a mistake, and keeps an Error for each of a million.
  Object.assign(composer, {
    onError(at: number | number[] | { offset: number }, code: string, _message: string, isWarning?: boolean) {
      if (!isWarning) fail(typeof at === 'number' ? at : Array.isArray(at) ? (at[0] ?? 0) : at.offset, code);
    },
  });
  for (const document of composer.compose(tokensOf(source, fail))) {
    for (const { pos, code } of document.errors) fail(pos[0], code);
    yield document;
  }
}

function* tokensOf(source: Source, fail: (offset: number, code: string) => never): Generator<CST.Token> {
  const parser = new Parser();
  for (const lexeme of new Lexer().lex(source.text)) {
    for (const token of parser.next(lexeme)) yield token.type === 'error' ? fail(token.offset, '') : token;
    // The composer recurses as deep as the text goes. Besides the levels, the stack has the document and a scalar.
    if (parser.stack.length > INPUT_LIMITS.depth + 2) {
      throw new TextError(source, parser.offset, tooDeepText(INPUT_LIMITS.depth));
    }
  }
  yield* parser.end();
}

function walkFrom(node: unknown, path: (string | number)[], at: number, visit: Parameters<Found['walk']>[0]): void {
  visit(path, at);
  if (isSeq<ParsedNode>(node)) {
    for (const [nth, item] of node.items.entries()) walkFrom(item, [...path, nth], item.range?.[0] ?? at, visit);
  } else if (isMap(node)) {
    for (const { key, value } of node.items) {
      if (isScalar(key)) walkFrom(value, [...path, String(key.value)], key.range?.[0] ?? at, visit);
    }
  }
}
