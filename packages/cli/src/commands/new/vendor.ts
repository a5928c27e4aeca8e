/** Makes a tarball of an Odradek that only this machine has, so that an app can take it along. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync } from 'node:fs';
import { readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { UsageError } from '../../host/world.ts';
import { isLocalGit, manifestIn, writeManifest } from './dependency.ts';

export const needsBuild = (source: string): boolean =>
  isLocalGit(source) || existsSync(join(source, 'scripts/package.mjs'));

/** `source` is a `git+file:` address, or the path of a tarball, of a built package or of its sources. */
export function tarballOf(source: string): Uint8Array {
  if (!isLocalGit(source)) {
    if (!existsSync(source)) throw new UsageError(`${source} does not exist: check --odradek`);
    if (statSync(source).isFile()) return readFileSync(source);
    if (manifestIn(source)?.name !== 'odradek')
      throw new UsageError(`${source} is not the package odradek: check --odradek`);
  }
  const scratch = mkdtempSync(join(tmpdir(), 'odradek-new-'));
  try {
    const folder = isLocalGit(source) ? install(source, scratch) : source;
    const packed = join(scratch, 'packed');
    mkdirSync(packed);
    const packable = needsBuild(folder) ? folder : withoutScripts(folder, join(scratch, 'copy'));
    npm(packable, 'pack', { npm_config_pack_destination: packed });
    return readFileSync(join(packed, readdirSync(packed)[0]!));
  } finally {
    rmSync(scratch, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** `npm pack` takes a git address too, but does not run `prepack` for it. */
function install(odradek: string, folder: string): string {
  writeManifest(folder, { private: true, dependencies: { odradek } });
  npm(folder, 'install');
  return join(folder, 'node_modules/odradek');
}

/** The scripts of a built package would try to build it again. */
function withoutScripts(built: string, copy: string): string {
  cpSync(join(built, 'dist'), join(copy, 'dist'), { recursive: true, dereference: true });
  for (const name of ['LICENSE', 'README.md', 'SECURITY.md'])
    if (existsSync(join(built, name))) cpSync(join(built, name), join(copy, name));
  const unwanted = { scripts: undefined, devDependencies: undefined, workspaces: undefined };
  writeManifest(copy, { ...manifestIn(built), ...unwanted });
  return copy;
}

/** On Windows npm needs a shell, so no path is among the arguments. */
function npm(cwd: string, command: 'pack' | 'install', variables: NodeJS.ProcessEnv = {}): void {
  const { status, stderr, error } = spawnSync(`npm ${command} --no-audit --loglevel=error`, {
    cwd,
    shell: true,
    encoding: 'utf8',
    stdio: ['ignore', 'ignore', 'pipe'],
    env: { ...process.env, ...variables },
  });
  if (status !== 0)
    throw new UsageError(
      `cannot copy Odradek into the app: give its tarball with --odradek. npm ${command} has failed: ${error?.message ?? stderr.trim()}`,
    );
}
