// Lists the programs that the system tests need besides npm's packages, and installs them with apt if asked to. Uses
// only built-in modules of Node, because setup.mjs imports this file before the npm packages are installed.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import {
  findFirefox,
  findInitdb,
  findNginx,
  findProgram,
  findWebKit,
  findWholeChromium,
} from './programs.mjs';

const APT_LOCK_TIMEOUT_S = 300;
const HEADLESS_SHELL = 'chromium-headless-shell';

/**
 * `packages` names the package for each system on which the tests use the tool: Debian's for Linux, Homebrew's for
 * macOS, and winget's for Windows. On the other systems, the tests that need the tool say that they cannot run there.
 */
const TOOLS = [
  {
    name: 'Chromium, Chrome or Edge',
    find: findWholeChromium,
    packages: { linux: 'chromium', darwin: 'google-chrome', win32: 'Google.Chrome' },
  },
  {
    name: 'Firefox',
    find: findFirefox,
    packages: { linux: 'firefox-esr', darwin: 'firefox', win32: 'Mozilla.Firefox' },
  },
  { name: 'WebKitGTK', find: findWebKit, packages: { linux: 'libwebkit2gtk-4.1-0' } },
  { name: 'Xvfb', find: () => findProgram('Xvfb'), packages: { linux: 'xvfb' } },
  { name: 'kcat', find: () => findProgram('kcat'), packages: { linux: 'kcat', darwin: 'kcat' } },
  { name: 'nginx', find: findNginx, packages: { linux: 'nginx', darwin: 'nginx' } },
  { name: 'Postgres', find: findInitdb, packages: { linux: 'postgresql', darwin: 'postgresql' } },
  {
    name: 'OpenSSL',
    find: () => findProgram('openssl'),
    packages: { linux: 'openssl', darwin: 'openssl', win32: 'ShiningLight.OpenSSL.Light' },
  },
  {
    name: 'a list of words',
    find: () => existsSync('/usr/share/dict/words'),
    packages: { linux: 'wamerican' },
  },
];

const INSTALLERS = {
  linux: 'sudo apt-get install --no-install-recommends',
  darwin: 'brew install',
  win32: 'winget install',
};

/** Returns a message for the user if something is still missing. */
export function provideSystemTools(mayInstall, print) {
  const { platform } = process;
  const missing = () => TOOLS.filter((it) => platform in it.packages && !it.find());
  const packagesOf = (tools) => tools.map((it) => it.packages[platform]);
  const isRoot = process.getuid?.() === 0;
  const hasApt = findProgram('apt-get') !== undefined;
  if (mayInstall && hasApt) {
    aptGet(packagesOf(missing()), isRoot, print);
    // The headless shell only makes the tests faster, and some distributions do not have it. It is installed on its
    // own, because apt installs nothing if one of the packages does not exist.
    if (findProgram(HEADLESS_SHELL) === undefined) aptGet([HEADLESS_SHELL], isRoot, print);
  }
  const left = missing();
  if (left.length === 0) return undefined;
  return [
    `the system tests cannot run without: ${left.map((it) => it.name).join('; ')}. Install them with`,
    `\n  ${INSTALLERS[platform]} ${packagesOf(left).join(' ')}\n`,
    ...(hasApt && !mayInstall ? ['or with `npm run test:system -- --install`.'] : []),
    'TEST_CHROMIUM and TEST_FIREFOX can name a browser in another place. `npm test` needs none of these tools.',
  ].join('\n');
}

function aptGet(packages, isRoot, print) {
  if (packages.length === 0) return;
  print(`installing ${packages.join(', ')} with apt-get`);
  const [command, ...prefix] = [
    ...(isRoot ? [] : ['sudo', ...(process.stdin.isTTY ? [] : ['-n'])]),
    ...['env', 'DEBIAN_FRONTEND=noninteractive', 'apt-get', '-qq'],
  ];
  const apt = (...args) =>
    spawnSync(command, [...prefix, ...args], { stdio: ['ignore', 2, 2] }).status === 0;
  // Waits for another process that uses apt on this machine.
  const wait = `DPkg::Lock::Timeout=${APT_LOCK_TIMEOUT_S}`;
  const add = () => apt('install', '-y', '--no-install-recommends', '-o', wait, ...packages);
  // The package lists of a new machine are empty or old. They are updated only if the first attempt fails.
  if (!add() && apt('update')) add();
}
