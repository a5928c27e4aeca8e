// Installs large packages that only the site or a few tests need. They are no development dependencies of the project,
// because npm downloads all of those when a user installs the package from git.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { oneAtATime } from '../one-at-a-time.mjs';
import { root } from '../tree.mjs';

export const siteGeneratorFolder = join(root, '.cache/site-generator');

/** VitePress and Mermaid. */
export const provideSiteGenerator = () =>
  provide("the site's generator", join(root, 'scripts/site/generator'), siteGeneratorFolder);

export const provideMiniflare = () =>
  provide('Miniflare', join(root, 'scripts/setup/miniflare'), join(root, '.cache/miniflare'));

const print = (text) => process.stderr.write(`odradek: ${text}\n`);

async function provide(name, manifests, folder) {
  const lock = join(manifests, 'package-lock.json');
  // A copy of the lock file, which is made when the installation has ended.
  const installed = join(folder, 'installed.json');
  const isInstalled = () =>
    existsSync(installed) && readFileSync(installed).equals(readFileSync(lock));
  const install = () => {
    print(`installing ${name} (once)`);
    rmSync(installed, { force: true });
    cpSync(manifests, folder, { recursive: true });
    execFileSync('npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error'], {
      cwd: folder,
      stdio: ['ignore', 2, 2],
      shell: process.platform === 'win32',
    });
    cpSync(lock, installed);
  };
  if (isInstalled()) return;
  await oneAtATime(
    () => isInstalled() || install(),
    () => print('waiting for another process that sets up this checkout'),
  );
}
