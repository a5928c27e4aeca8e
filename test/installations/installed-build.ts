/** Packs and installs the result of `npm run build` once, for all test files of all runs until the next build. */
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs';
import { rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { oneAtATime } from '../../scripts/one-at-a-time.mjs';
import { ROOT, copyBuild, packPackage } from './installation.ts';
import { installLocked } from './locked.ts';

export const TARBALL = 'odradek.tgz';
export const OLDEST_XSTATE = /"xstate": "\^(.+)"/.exec(
  readFileSync(join(ROOT, 'package.json'), 'utf8'),
)![1]!;

const CACHE = join(ROOT, '.cache/installed');
const PROJECT = join(CACHE, 'project');
const BUILT_LAST = join(ROOT, '.cache/reader/node_modules/odradek/dist/sbom.cdx.json');

/**
 * Makes `folder` a project that has installed the tarball, and the oldest XState that it allows. The folder must be
 * outside the checkout, whose node_modules would make up for a missing dependency.
 */
export async function copyInstalledBuild(folder: string): Promise<void> {
  const done = join(CACHE, `of-build-${statSync(BUILT_LAST).mtimeMs}`);
  await oneAtATime(() => {
    if (existsSync(done)) return;
    install();
    writeFileSync(done, '');
  });
  cpSync(PROJECT, folder, { recursive: true, verbatimSymlinks: true });
}

function install(): void {
  const source = join(CACHE, 'source');
  rmSync(CACHE, { recursive: true, force: true });
  mkdirSync(PROJECT, { recursive: true });
  copyBuild(source);
  renameSync(packPackage(source), join(PROJECT, TARBALL));
  const dependencies = { odradek: `file:${TARBALL}`, xstate: OLDEST_XSTATE };
  const manifest = JSON.stringify({ private: true, type: 'module', dependencies });
  writeFileSync(join(PROJECT, 'package.json'), manifest);
  installLocked(PROJECT, { 'node_modules/xstate': { version: OLDEST_XSTATE } });
}
