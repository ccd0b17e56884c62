import { unescape as percentDecoded } from 'node:querystring';
import type { Template } from '../model/template.ts';
import { AGENT } from './options.ts';

const SHOWN_CHARACTERS = 300;
export const SECRET_NAME = /PASS|PWD|SECRET|TOKEN|KEY|CREDENTIAL|AUTH/i;

/**
 * The end of a health check's output as one line for a report. It lacks the task's secrets, the values of variables that are
 * named like secrets, passwords in URLs, and the values of headers that carry credentials.
 */
export function printableOutput(output: string, secrets: readonly string[], { environment }: Template): string {
  // Output of this size may have been truncated in the middle of a secret, which could then not be masked.
  if (Buffer.byteLength(output) >= AGENT.checkOutputBytes) return 'its logs are too long to show';
  const variables = Object.entries(environment).flatMap(([name, value]) => (SECRET_NAME.test(name) ? [value] : []));
  const hidden = [...secrets, ...variables]
    .flatMap(secretFragmentsOf)
    .filter(Boolean)
    .sort((a, b) => b.length - a.length);
  const line = withoutCredentials(hidden.reduce((text, secret) => text.replaceAll(secret, '***'), output))
    .replace(/[\s\p{Cc}]+/gu, ' ')
    .trim();
  return line.length > SHOWN_CHARACTERS ? `...${line.slice(-SHOWN_CHARACTERS)}` : line;
}

/**
 * Returns the strings to mask for a secret: the whole value, its lines and fields, and passwords in URLs. Very short parts,
 * such as a brace of a JSON file, are left out.
 */
export function secretFragmentsOf(secret: string): string[] {
  const passwords = [...secret.matchAll(/:\/\/[^\s:/@]*:([^\s/]+)@/g)].flatMap(([, password = '']) => [
    password,
    percentDecoded(password),
  ]);
  const pieces = [/[\r\n"'=]/, /[\r\n"'=;&]|: /].flatMap((between) => secret.split(between));
  const parts = [...new Set([...pieces, ...passwords].map((part) => part.trim()))];
  return [secret.trim(), ...parts.filter(({ length }) => length >= 4)];
}

/** Masks passwords in URLs, and the values of headers that carry credentials. */
export function withoutCredentials(text: string): string {
  return text.replace(/(:\/\/[^\s:/@]*:)[^\s/]+@/g, '$1***@').replace(/\b(authorization|cookie):.*/gi, '$1: ***');
}
