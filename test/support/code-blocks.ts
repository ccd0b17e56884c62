import { readFileSync } from 'node:fs';
import { fromPackageRoot } from '../../lib/installation/root.ts';

/** The code blocks of a page that are written in `language`. */
export function blocksOf(page: string, language: string): string[] {
  return [...readFileSync(fromPackageRoot(page), 'utf8').matchAll(/^( *)```(\w*)\n(.*?)^\1```/gms)]
    .filter(([, , name]) => name === language)
    .map(([, indent, , code = '']) => code.replaceAll(new RegExp(`^${indent}`, 'gm'), ''));
}

/** The first code block of a page that is written in `language` and contains `words`. */
export function blockWith(page: string, language: string, words: string): string {
  const found = blocksOf(page, language).find((code) => code.includes(words));
  if (found === undefined) throw new Error(`${page} has no block of ${language} with ${words}`);
  return found;
}
