/** Builds the command or the package `odradek` of an earlier commit. The result is kept in .cache/earlier. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

const folderOf = (commit: string): string => join(ROOT, '.cache/earlier', commit);
const runnerIn =
  (cwd: string) =>
  (program: string, ...args: string[]): void =>
    void execFileSync(program, args, { cwd, stdio: ['ignore', 'ignore', 'inherit'] });

export function earlierCommand(commit: string): string {
  const folder = folderOf(commit);
  if (!existsSync(join(folder, 'packages/cli/dist'))) {
    const run = runnerIn(folder);
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    run('git', '-C', ROOT, 'archive', '--output', join(folder, 'sources.tar'), commit);
    run('tar', '-xf', 'sources.tar');
    run('npm', 'ci', '--ignore-scripts', '--no-audit', '--no-fund');
    run(process.execPath, 'scripts/build.mjs');
  }
  return join(folder, 'packages/cli/bin/odradek.js');
}

/** Returns a folder that contains node_modules/odradek. */
export function earlierPackage(commit: string): string {
  const installed = join(folderOf(commit), '.cache/reader');
  if (!existsSync(join(installed, 'node_modules/odradek/package.json'))) {
    earlierCommand(commit);
    runnerIn(folderOf(commit))('npm', 'run', 'build');
  }
  return installed;
}
