/** Builds the command `odradek` of an earlier commit. The result is kept in .cache/earlier. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

export function earlierCommand(commit: string): string {
  const folder = join(ROOT, '.cache/earlier', commit);
  if (!existsSync(join(folder, 'packages/cli/dist'))) {
    const run = (program: string, ...args: string[]): void =>
      void execFileSync(program, args, { cwd: folder, stdio: ['ignore', 'ignore', 'inherit'] });
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    run('git', '-C', ROOT, 'archive', '--output', join(folder, 'sources.tar'), commit);
    run('tar', '-xf', 'sources.tar');
    run('npm', 'ci', '--ignore-scripts', '--no-audit', '--no-fund');
    run(process.execPath, 'scripts/build.mjs');
  }
  return join(folder, 'packages/cli/bin/odradek.js');
}
