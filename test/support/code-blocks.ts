import { readFileSync } from 'node:fs';
import { fromPackageRoot } from '../../lib/installation/root.ts';

/** The first code block of a page that is written in `language` and contains `words`. */
export function blockWith(page: string, language: string, words: string): string {
  const blocks = readFileSync(fromPackageRoot(page), 'utf8').matchAll(/^( *)```(\w*)\n(.*?)^\1```/gms);
  const [, indent, , found] = [...blocks].find(([, , name, code]) => name === language && code?.includes(words)) ?? [];
  if (found === undefined) throw new Error(`${page} has no block of ${language} with ${words}`);
  return found.replaceAll(new RegExp(`^${indent}`, 'gm'), '');
}
