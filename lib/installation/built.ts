import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { PACKAGE_ROOT } from './root.ts';
import { type BuildPart, isCurrent } from './stamp.ts';

const BUILDER = 'build/main.mjs';

/**
 * The folder of a part of the build. A checkout first builds the part again if its sources have changed, which takes
 * seconds and is told on stderr. The installed package has no sources, and its parts are used as they are.
 *
 * @throws Error if the build fails, or the installed package lacks the part
 */
export function built(part: BuildPart, root: string = PACKAGE_ROOT): string {
  const folder = join(root, 'dist', part);
  if (!existsSync(join(root, BUILDER))) {
    if (existsSync(folder)) return folder;
    throw new Error(`${folder} is missing, so Berth was packed without its build: install it without --ignore-scripts`);
  }
  if (isCurrent(root, part)) return folder;
  // Its output goes to stderr, because stdout may be the JSON of a command.
  const { status } = spawnSync(process.execPath, [BUILDER, part], { cwd: root, stdio: ['ignore', 2, 2] });
  if (status !== 0) throw new Error(`dist/${part} cannot be built: fix the errors above, then run npm run build`);
  return folder;
}

const checked = new Map<BuildPart, string>();

/** Like `built`, but a process looks at the sources only the first time. A synthesis asks for each of its functions. */
export function builtOnce(part: BuildPart): string {
  const folder = checked.get(part) ?? built(part);
  checked.set(part, folder);
  return folder;
}
