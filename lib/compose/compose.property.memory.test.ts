// biome-ignore-all lint/suspicious/noTemplateCurlyInString: this is Compose's syntax.
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { problemsOf, read, web } from '../../test/support/compose.ts';
import { sized } from '../../test/support/tries.ts';
import { readEnvFile } from './env-file.ts';
import { Field } from './field.ts';
import { Findings } from './findings.ts';
import { portsOf } from './ports.ts';
import { interpolated, VariableError, type Variables } from './variables.ts';
import { wordsOf } from './words.ts';

const RUNS = { numRuns: sized(300, 3_000) };

const variablesOf = (values: Record<string, string> = {}): Variables => ({
  get: (name) => new Map(Object.entries(values)).get(name),
  onUnset: () => undefined,
  room: { left: 1_000_000 },
});

function parsedBy<T>(parse: (field: Field) => T, value: unknown): { value: T; problems: string[] } {
  const reading = { problems: new Findings(), warnings: new Findings(), variables: variablesOf() };
  const file = { name: 'c.yaml', order: 0, lineOf: () => 1 };
  return { value: parse(new Field(value, reading, { file, path: [] })), problems: reading.problems.lines() };
}

const SIGNS = [...'$${}}:-+?=#"\'\\ \t\n\r\u00a0;&|[]./0189aAäx\0', '${A', '${A:-', 'export ', '\\0', '/udp', '65535'];
const noise = fc.string({
  unit: fc.oneof(fc.constantFrom(...SIGNS), fc.constantFrom(...SIGNS), fc.string({ unit: 'binary', maxLength: 1 })),
  maxLength: 30,
});
const text = noise.map((one) => one.replaceAll('\0', ''));
const escaped = (one: string): string => one.split('$').join('$$');

describe('what is written is read back', () => {
  it('in a text with variables', () => {
    const property = fc.property(text, text, (literal, value) => {
      const filled = interpolated(`${escaped(literal)}\${A}\${B:-\${A}}\${B:+x}`, variablesOf({ A: value }));
      expect(filled).toBe(literal + value + value);
    });
    fc.assert(property, RUNS);
  });

  it('in an env file', () => {
    const quoted = (value: string) => `"${value.replace(/["\\$]/g, '\\$&').replaceAll('\r', '\\r')}"`;
    const property = fc.property(fc.array(text), fc.constantFrom('\n', ' # note\n', '\n\n'), (values, end) => {
      const content = values.map((value, at) => `V${at}=${quoted(value)}${end}`).join('');
      const found = readEnvFile(content, { variables: variablesOf(), onProblem: (_, message) => expect.fail(message) });
      expect([...found.values()]).toEqual(values);
    });
    fc.assert(property, RUNS);
  });

  it('in a command', () => {
    const single = (word: string) => `'${word.replaceAll("'", "'\\''")}'`;
    const double = (word: string) => `"${word.replace(/["\\]/g, '\\$&')}"`;
    const property = fc.property(fc.array(text), fc.constantFrom(single, double), (words, quoted) => {
      expect(parsedBy(wordsOf, escaped(words.map(quoted).join(' \t')))).toEqual({ value: words, problems: [] });
    });
    fc.assert(property, RUNS);
  });

  it('in ports', () => {
    const first = fc.integer({ min: 1, max: 65_000 });
    const hostIp = fc.oneof(fc.ipV4(), fc.ipV6(), fc.constant(undefined));
    const port = fc.record({
      from: first,
      to: first,
      more: fc.nat(63),
      hostIp,
      protocol: fc.constantFrom('tcp', 'udp'),
    });
    const property = fc.property(port, ({ from, to, more, hostIp, protocol }) => {
      const range = (start: number) => (more === 0 ? `${start}` : `${start}-${start + more}`);
      const address = hostIp === undefined ? '' : hostIp.includes(':') ? `[${hostIp}]:` : `${hostIp}:`;
      const value = Array.from({ length: more + 1 }, (_, at) => ({
        published: from + at,
        target: to + at,
        protocol,
        hostIp,
      }));
      expect(parsedBy(portsOf, [`${address}${range(from)}:${range(to)}/${protocol}`])).toEqual({
        value: { ports: value },
        problems: [],
      });
    });
    fc.assert(property, RUNS);
  });
});

/** Each fails unless its parser returns a value or an input error. */
const PARSERS: Readonly<Record<string, (written: string) => void>> = {
  interpolation(written) {
    try {
      expect(interpolated(written, variablesOf({ A: 'a' }))).toBeTypeOf('string');
    } catch (error) {
      expect(error).toBeInstanceOf(VariableError);
    }
  },
  'env file'(written) {
    const lines = written.split(/\r\n?|\n/).length;
    for (const raw of [false, true]) {
      let last = 0;
      const found = readEnvFile(written, { variables: variablesOf(), raw, onProblem: (line) => (last = line) });
      expect(Math.max(last, found.size)).toBeLessThanOrEqual(lines);
    }
  },
  command(written) {
    const { value, problems } = parsedBy(wordsOf, written);
    expect(value === undefined).toBe(problems.length > 0);
  },
  port(written) {
    const { value, problems } = parsedBy(portsOf, [written]);
    const { ports = [], chosenPorts = [] } = value;
    const numbers = [...ports.map(({ published }) => published), ...chosenPorts.map(({ target }) => target)];
    expect(numbers.length === 0).toBe(problems.length > 0);
    expect(numbers.filter((number) => !(number >= 1 && number <= 65_535))).toEqual([]);
  },
};

describe.each(Object.entries(PARSERS))('the parser of the %s', (_, parse) => {
  it('returns a value or an input error for any text', () => {
    const valid = fc.constantFrom(
      'A="a\\n${B:-c}" # d\nE=f',
      'sh -c "a \'b\'"',
      '[::1]:80-81:90-91/udp',
      '${A:+${B-c}}',
    );
    const damaged = fc
      .tuple(valid, fc.nat(24), fc.nat(3), noise)
      .map(([one, at, cut, put]) => one.slice(0, at) + put.slice(0, 3) + one.slice(at + cut));
    fc.assert(fc.property(fc.oneof(noise, damaged), parse), RUNS);
  });

  // These would overflow the stack of a parser that recurses. `npm run bench -- input` measures how its time grows.
  it.each(['1:', '[', '-', ' ', '\\', '${A:-', 'A="\\"\n', '$A'])(
    'returns a value or an input error for a long run of %j',
    (piece) => {
      parse(piece.repeat(100_000 / piece.length));
    },
  );
});

it('returns a stack or an input error for any two files', () => {
  const keys = fc.constantFrom(
    ...'command environment env_file labels ports volumes tmpfs networks secrets healthcheck logging deploy'.split(' '),
    ...'ulimits extra_hosts dns profiles depends_on security_opt privileged target source test resources'.split(' '),
  );
  const { value } = fc.letrec<{ value: string }>((tie) => ({
    value: fc
      .tuple(
        fc.constantFrom('', '', '', '!reset ', '!override '),
        fc.oneof(
          { maxDepth: 3 },
          fc.oneof(
            fc.constantFrom('null', 'true', '1'),
            text.map((one) => JSON.stringify(one)),
          ),
          fc.array(tie('value'), { maxLength: 2 }).map((items) => `[${items.join(', ')}]`),
          fc.tuple(keys, tie('value')).map(([key, inner]) => `{ ${key}: ${inner} }`),
        ),
      )
      .map((parts) => parts.join('')),
  }));
  const property = fc.property(keys, value, value, (key, first, second) => {
    for (const line of problemsOf([web(`${key}: ${first}`), web(`${key}: ${second}`)])) {
      expect(line).toMatch(/^[c1]\.yaml:\d+: services\.web/);
    }
  });
  fc.assert(property, RUNS);
});

describe('a small file that stands for very much', () => {
  const many = (body: string) => `services:\n${Array.from({ length: 500 }, (_, at) => `  s${at}: ${body}\n`).join('')}`;

  it('has only its first problems and warnings listed', () => {
    expect(problemsOf(`x-a: &a [${'[],'.repeat(7_000)}]\n${many('{ image: x, cap_drop: *a }')}`)).toHaveLength(201);
    const unset = Array.from({ length: 9_000 }, (_, at) => `V=$U${at}`).join('\n');
    expect(read(web('env_file: a'), { a: unset }).warnings).toHaveLength(201);
    expect(read(web(''), { '.env': unset }).warnings).toHaveLength(200);
  });

  it('is refused before its ranges, tokens or configs are spread out', () => {
    expect(problemsOf(web(`ports: [${'1-64:1-64,'.repeat(9_000)}]`))).toEqual([expect.stringContaining('at most 64')]);
    expect(() => read(web(`command: [${'a,'.repeat(160_000)}]`))).toThrow('more than 300000 tokens');
    const uses = Array.from({ length: 64 }, (_, at) => `{ source: c, target: /c${at} }`);
    const file = `x-a: &a [${uses}]\nconfigs: { c: { file: c } }\n${many('{ image: x, configs: *a }')}`;
    expect(problemsOf(file, { c: 'x'.repeat(250_000) })[0]).toContain('too much text');
  });
});
