// Installs the Debian packages that the tests need, for example kcat and Chromium. Uses only built-in modules of Node,
// because setup.mjs imports this file before the npm packages are installed.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';

const APT_LOCK_TIMEOUT_S = 300;

/** `package` is the name of the Debian package. */
const TOOLS = [
  { package: 'kcat', present: () => onPath('kcat') },
  { package: 'wamerican', present: () => existsSync('/usr/share/dict/words') },
  { package: 'openssl', present: () => onPath('openssl') },
  { package: 'chromium', present: () => onPath('chromium') || onPath('chromium-browser') },
  // The packages below are optional, because some distributions do not have them. Without the headless shell, tests run
  // with Chromium, but slower. If Firefox or WebKit is missing, the tests in that browser are skipped.
  {
    package: 'chromium-headless-shell',
    present: () => onPath('chromium-headless-shell'),
    isOptional: true,
  },
  {
    package: 'firefox-esr',
    present: () => onPath('firefox-esr') || onPath('firefox'),
    isOptional: true,
  },
  {
    package: 'libwebkit2gtk-4.1-0',
    present: () =>
      existsSync('/usr/lib') &&
      readdirSync('/usr/lib').some((it) => existsSync(`/usr/lib/${it}/webkit2gtk-4.1/MiniBrowser`)),
    isOptional: true,
  },
  // A virtual screen, which WebKit needs.
  { package: 'xvfb', present: () => onPath('Xvfb'), isOptional: true },
];

/** Installs missing packages with apt, if possible. Returns the required packages that are still missing. */
export function installSystemTools(print) {
  const missing = (isOptional) =>
    TOOLS.filter((tool) => (tool.isOptional ?? false) === isOptional && !tool.present()).map(
      (tool) => tool.package,
    );
  // Installs the optional packages one by one, because apt installs nothing if one of the packages does not exist.
  for (const packages of [missing(false), ...missing(true).map((name) => [name])])
    if (packages.length > 0) aptGet(packages, print);
  return missing(false);
}

function aptGet(packages, print) {
  if (!onPath('apt-get')) return;
  const asRoot = process.getuid?.() === 0 ? [] : ['sudo', '-n'];
  if (asRoot.length > 0 && spawnSync('sudo', ['-n', 'true'], { stdio: 'ignore' }).status !== 0)
    return;
  print(`installing ${packages.join(', ')} with apt-get`);
  const apt = (...args) => {
    const [command, ...rest] = [
      ...asRoot,
      'env',
      'DEBIAN_FRONTEND=noninteractive',
      'apt-get',
      '-qq',
      ...args,
    ];
    return spawnSync(command, rest, { stdio: ['ignore', 2, 2] }).status === 0;
  };
  // Waits for another process that uses apt on this machine.
  const wait = `DPkg::Lock::Timeout=${APT_LOCK_TIMEOUT_S}`;
  const add = () => apt('install', '-y', '--no-install-recommends', '-o', wait, ...packages);
  // The package lists of a new machine are empty or old. They are updated only if the first attempt fails.
  if (!add() && apt('update')) add();
}

function onPath(program) {
  return (process.env.PATH ?? '').split(delimiter).some((folder) => {
    try {
      return statSync(join(folder, program)).isFile();
    } catch {
      return false;
    }
  });
}
