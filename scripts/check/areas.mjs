// Lists the parts of the project whose unit tests `npm run check` can run: the packages, the demo and the scripts.
import { spawnSync } from 'node:child_process';
import { basename } from 'node:path';
import { packageFolders, root } from '../tree.mjs';

export function areas() {
  return [
    ...packageFolders().map((path) => {
      const name = basename(path);
      return { name, folder: `packages/${name}` };
    }),
    ...['demo', 'scripts'].map((name) => ({ name, folder: name })),
  ];
}

/** Returns the files that differ from the revision, including untracked files. */
export function changedPaths(revision) {
  return [
    ...git('diff', '--name-only', '-z', revision, '--'),
    ...git('ls-files', '--others', '--exclude-standard', '-z'),
  ];
}

function git(...args) {
  const { status, stdout, stderr, error } = spawnSync('git', args, {
    cwd: root,
    encoding: 'utf8',
    maxBuffer: 64 * 1024 * 1024,
  });
  if (error !== undefined) throw error;
  if (status !== 0) throw new Error(stderr.trim());
  return stdout.split('\0').filter((path) => path !== '');
}
