// Prepares a fresh checkout for all tests. With --portable, the script prepares it only for `npm test`, with --product
// for `npm start`, and with --demo for `npm run demo`. It installs Debian's packages only for all tests, and only in CI
// or with --install. The script runs before packages are installed, so it uses only Node's built-in modules. If there is
// nothing to do, it is fast and prints nothing. Progress of long steps is printed to stderr.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { oneAtATime } from './one-at-a-time.mjs';
import { referToSources } from './package/checkout.mjs';
import { provideSeaweedFs } from './setup/seaweedfs.mjs';
import { provideMiniflare, provideSiteGenerator } from './setup/separate-packages.mjs';
import { provideSystemTools } from './setup/system-tools.mjs';
import { buildIsStale, root } from './tree.mjs';

const product = process.argv.includes('--product');
const demo = process.argv.includes('--demo');
const isForAllTests = !product && !demo && !process.argv.includes('--portable');

checkNode();
if (isForAllTests) provideTestTools();
const needsBuild = () => (product || demo) && buildIsStale();
if (!isInstalled() || needsBuild())
  await oneAtATime(
    () => {
      // Another process may have installed or built everything in the meantime.
      if (!isInstalled()) install();
      if (needsBuild()) build();
    },
    () => print('waiting for another process that sets up this checkout'),
  );
referToSources();
if (isForAllTests) {
  await provideSiteGenerator();
  await provideMiniflare();
}

function checkNode() {
  if (Number.parseInt(process.versions.node) >= 26) return;
  fail(`Node ${process.versions.node} is too old. Install Node 26 or newer`);
}

/**
 * npm records the installed packages in node_modules when it has finished. This record is compared with the lock file
 * by content, because file times can be wrong after a checkout. An interrupted installation has no record.
 */
function isInstalled() {
  const installed = readJson('node_modules/.package-lock.json')?.packages;
  if (installed === undefined) return false;
  const locked = readJson('package-lock.json').packages;
  return Object.entries(locked).every(([path, { version, dev, optional, devOptional }]) => {
    if (path === '' || !path.startsWith('node_modules/')) return true;
    const found = installed[path];
    if (found === undefined)
      return optional === true || devOptional === true || (product && dev === true);
    return found.version === version;
  });
}

function install() {
  print(
    product ? 'installing packages (once)' : 'installing packages and development tools (once)',
  );
  const args = [
    'ci',
    '--no-audit',
    '--no-fund',
    '--loglevel=error',
    ...(product ? ['--omit=dev'] : []),
  ];
  run('npm', args, 'npm could not install the packages; see its message above');
}

function build() {
  print('building');
  // `buildIsStale` checks the times of both builds.
  for (const name of ['build-console.mjs', 'build.mjs'])
    run(process.execPath, [join(root, 'scripts', name)], 'the build failed; see its message above');
}

function provideTestTools() {
  const mayInstall = process.argv.includes('--install') || process.env.CI === 'true';
  const missing = provideSystemTools(mayInstall, print) ?? provideSeaweedFs(mayInstall, print);
  if (missing !== undefined) fail(missing);
}

function run(command, args, failure) {
  // On Windows npm is a batch file, which Node starts only through a shell.
  const shell = command === 'npm' && process.platform === 'win32';
  try {
    // stdout of `npm start` belongs to the broker. So the output of tools goes to stderr.
    execFileSync(command, args, { cwd: root, stdio: ['ignore', 2, 2], shell });
  } catch {
    fail(failure);
  }
}

function readJson(name) {
  try {
    return JSON.parse(readFileSync(join(root, name), 'utf8'));
  } catch (error) {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  }
}

function print(text) {
  process.stderr.write(`odradek: ${text}\n`);
}

function fail(text) {
  print(text);
  process.exit(1);
}
