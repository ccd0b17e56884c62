import { readEnvFile } from '../lib/compose/env-file.ts';
import { Field } from '../lib/compose/field.ts';
import { Findings } from '../lib/compose/findings.ts';
import { portsOf } from '../lib/compose/ports.ts';
import { interpolated, VariableError, type Variables } from '../lib/compose/variables.ts';
import { wordsOf } from '../lib/compose/words.ts';

/** A long run of one of these makes a careless parser read the same text again and again. */
export const AWKWARD_PIECES = ['1:', '[', '-', ' ', '\\', '${A:-', 'A="\\"\n', '$A'];

function newVariables(): Variables {
  return { get: () => undefined, onUnset: () => undefined, room: { left: 1_000_000 } };
}

function fieldOf(value: unknown): Field {
  const reading = { problems: new Findings(), warnings: new Findings(), variables: newVariables() };
  return new Field(value, reading, { file: { name: 'compose.yaml', order: 0, lineOf: () => 1 }, path: [] });
}

/** The parsers of the texts within a Compose file, by what they read. */
export const COMPOSE_PARSERS: Readonly<Record<string, (text: string) => unknown>> = {
  'a text with variables'(text) {
    try {
      interpolated(text, newVariables());
    } catch (error) {
      if (!(error instanceof VariableError)) throw error;
    }
  },
  'an env file': (text) =>
    [false, true].map((raw) => readEnvFile(text, { variables: newVariables(), raw, onProblem: () => undefined })),
  'a command': (text) => wordsOf(fieldOf(text)),
  'a port': (text) => portsOf(fieldOf([text])),
};
