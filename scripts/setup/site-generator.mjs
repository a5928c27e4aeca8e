// Installs VitePress and Mermaid, which only the site needs. They are no development dependencies of the project,
// because npm downloads all of those when a user installs the package from git.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { oneAtATime } from '../one-at-a-time.mjs';
import { root } from '../tree.mjs';

export const siteGeneratorFolder = join(root, '.cache/site-generator');
const MANIFESTS = join(root, 'scripts/site/generator');
const LOCK = join(MANIFESTS, 'package-lock.json');
/** A copy of the lock file, which is made when the installation has ended. */
const INSTALLED = join(siteGeneratorFolder, 'installed.json');

const isInstalled = () =>
  existsSync(INSTALLED) && readFileSync(INSTALLED).equals(readFileSync(LOCK));
const print = (text) => process.stderr.write(`odradek: ${text}\n`);

export async function provideSiteGenerator() {
  if (isInstalled()) return;
  await oneAtATime(
    () => isInstalled() || install(),
    () => print('waiting for another process that sets up this checkout'),
  );
}

function install() {
  print("installing the site's generator (once)");
  rmSync(INSTALLED, { force: true });
  cpSync(MANIFESTS, siteGeneratorFolder, { recursive: true });
  execFileSync('npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error'], {
    cwd: siteGeneratorFolder,
    stdio: ['ignore', 2, 2],
    shell: process.platform === 'win32',
  });
  cpSync(LOCK, INSTALLED);
}
