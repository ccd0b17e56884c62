import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fromPackageRoot, PACKAGE_ROOT } from '../../lib/installation/root.ts';
import { runIn } from './packed.ts';
import { INSTALL_FROM_GIT } from './typed.ts';

/** Commits the files of this checkout as they are now to a new repository, so that changes are tested before their commit. */
async function commitCheckout(repository: string): Promise<void> {
  const git = (...words: string[]): Promise<string> =>
    runIn(PACKAGE_ROOT, ['git', `--git-dir=${repository}/.git`, '--work-tree=.', ...words], {
      GIT_CONFIG_GLOBAL: '/dev/null',
    });
  await runIn(dirname(repository), ['git', 'init', '--quiet', repository]);
  await git('add', '--all');
  await git('-c', 'user.name=Test', '-c', 'user.email=test@example.com', 'commit', '--quiet', '--message=Berth');
}

/** Installs Berth from `repository`, which it creates, as the first steps say. Returns the new project in `folder`. */
export async function installFromGit(folder: string, repository: string): Promise<string> {
  await commitCheckout(repository);
  mkdirSync(folder);
  const script = INSTALL_FROM_GIT.replace('/path/to/berth', () => `"${repository}"`);
  await runIn(folder, ['sh', '-ec', script], { npm_config_prefer_offline: 'true', npm_config_audit: 'false' });
  return join(folder, 'mine');
}

/** Copies a project to `copy`, and links `packages` of this checkout into it. */
export function copyProject(project: string, copy: string, packages: readonly string[]): void {
  cpSync(project, copy, { recursive: true, verbatimSymlinks: true });
  for (const path of packages.map((name) => `node_modules/${name}`)) {
    mkdirSync(dirname(join(copy, path)), { recursive: true });
    symlinkSync(fromPackageRoot(path), join(copy, path));
  }
}
