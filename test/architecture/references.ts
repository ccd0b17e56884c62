import { existsSync } from 'node:fs';
import { basename, dirname, join, posix } from 'node:path';
import { ROOT, read, repositoryFiles } from './repository.ts';

const EXTENSION = '(?:[cm]?[jt]s|json|md|ya?ml|proto|html|sh)';
/** `lib/time.ts`, with or without backquotes. The look-behind leaves out addresses, packages and absolute paths. */
const PATH = new RegExp(
  `(?<![\\w@/.:~$}*<-])(?:\\.{1,2}/)*(?:[\\w.-]+/)+[\\w.-]+\\.${EXTENSION}(?![\\w/*-]|\\.\\w)`,
  'g',
);
/** A file by its name alone, or a folder by its path: only in backquotes, since other words look the same. */
const QUOTED = new RegExp(`\`((?:\\.{1,2}/)*(?:[\\w.-]+/)+[\\w.-]*|[\\w-][\\w.-]*\\.${EXTENSION})\``, 'g');

/** A place that names something that does not exist, as `file:line: name`. */
export function brokenReferences(files: readonly string[] = repositoryFiles()): string[] {
  const pages = files.filter((path) => path.endsWith('.md'));
  const sources = files.filter((path) => /\.[cm]?[jt]s$/.test(path));
  const missingPaths = missingPathsAmong(files);
  return [
    ...[...pages, ...sources].flatMap((path) => missingPaths(path, read(path))),
    ...pages.flatMap((path) => brokenLinks(path, read(path))),
  ];
}

/** Finds the paths that a page or the comments of a source name, and that are neither below the root nor below its folder. */
export function missingPathsAmong(files: readonly string[]): (path: string, text: string) => string[] {
  const folders = new Set(files.map((file) => file.split('/')[0]));
  const names = new Set(files.map((file) => basename(file)));
  const exists = (name: string, path: string) =>
    names.has(name) || existsSync(join(ROOT, name)) || existsSync(join(ROOT, dirname(path), name));
  return (path, text) =>
    prose(path, text).flatMap((line, at) => {
      if (line === '') return [];
      const quoted = [...line.matchAll(QUOTED)].map(([, name = '']) => name);
      // `a/1` and `prod/game` are no folders.
      const named = quoted.filter(
        (name) => !name.includes('/') || name.startsWith('.') || folders.has(name.split('/')[0]),
      );
      const found = new Set([...line.matchAll(PATH)].map(([name]) => name).concat(named));
      return [...found].filter((name) => !exists(name, path)).map((name) => `${path}:${at + 1}: ${name}`);
    });
}

/** The lines of a page outside of its code blocks, or the comments of a source; all other lines are empty. */
function prose(path: string, text: string): string[] {
  const isPage = path.endsWith('.md');
  let isCode = false;
  return text.split('\n').map((line) => {
    if (!isPage) return /^\s*(?:\/?\*|\/\/)|\s\/\/ /.test(line) ? line.replace(/^.*?(?=\/\/ |\*)/, '') : '';
    if (/^\s*```/.test(line)) isCode = !isCode;
    return isCode ? '' : line;
  });
}

/** Relative links of a page whose file is missing, or whose heading is not in that file. */
export function brokenLinks(path: string, text: string): string[] {
  return prose(path, text).flatMap((line, at) =>
    [...line.matchAll(/\]\(([^)\s]+)\)/g)]
      .map(([, target = '']) => target)
      .filter((target) => !/^[a-z]+:/.test(target) && !resolves(path, text, target))
      .map((target) => `${path}:${at + 1}: ${target}`),
  );
}

function resolves(path: string, text: string, target: string): boolean {
  const [file = '', anchor] = target.split('#');
  const there = file === '' ? path : posix.join(posix.dirname(path), file);
  if (!existsSync(join(ROOT, there)) && file !== '') return false;
  return anchor === undefined || anchorsOf(file === '' ? text : read(there)).has(anchor);
}

/** The anchors that GitHub gives the headings of a page: the second of the same name ends in `-1`. An `<a id>` counts too. */
export function anchorsOf(text: string): Set<string> {
  const anchors = new Set<string>();
  for (const line of prose('page.md', text)) {
    for (const [, id = ''] of line.matchAll(/<a id="([\w-]+)">/g)) anchors.add(id);
    const [, heading] = /^#{1,6} +(.*?)\s*$/.exec(line) ?? [];
    if (heading === undefined) continue;
    const words = heading.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1').toLowerCase();
    const name = words.replace(/[^\p{L}\p{N} _-]/gu, '').replaceAll(' ', '-');
    let anchor = name;
    for (let count = 1; anchors.has(anchor); count++) anchor = `${name}-${count}`;
    anchors.add(anchor);
  }
  return anchors;
}
