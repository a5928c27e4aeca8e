// Finds the programs that the tests need, in the places where Linux, macOS and Windows keep them. The set-up and the
// tests share this module, so they agree on what is installed.
import { readdirSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { posix, win32 } from 'node:path';
import { fileURLToPath } from 'node:url';

/** @type {import('./programs.mjs').Machine} */
const THIS_MACHINE = {
  platform: process.platform,
  env: process.env,
  home: homedir(),
  isFile: (path) => attempt(() => statSync(path).isFile()) ?? false,
  list: (folder) => attempt(() => readdirSync(folder)) ?? [],
};

const CHROMIUM = {
  variable: 'TEST_CHROMIUM',
  onPath: [
    ...['chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable', 'chrome'],
    ...['microsoft-edge', 'microsoft-edge-stable', 'msedge'],
  ],
  linux: ['/opt/google/chrome/chrome', '/opt/microsoft/msedge/msedge', '/snap/bin/chromium'],
  darwin: ['Chromium', 'Google Chrome', 'Microsoft Edge'].map(
    (name) => `${name}.app/Contents/MacOS/${name}`,
  ),
  win32: [
    'Chromium\\Application\\chrome.exe',
    'Google\\Chrome\\Application\\chrome.exe',
    'Microsoft\\Edge\\Application\\msedge.exe',
  ],
};

const FIREFOX = {
  variable: 'TEST_FIREFOX',
  onPath: ['firefox-esr', 'firefox'],
  linux: ['/opt/firefox/firefox', '/snap/bin/firefox'],
  darwin: ['Firefox.app/Contents/MacOS/firefox'],
  win32: ['Mozilla Firefox\\firefox.exe'],
};

export function findProgram(name, machine = THIS_MACHINE) {
  const isWindows = machine.platform === 'win32';
  const { delimiter, join } = isWindows ? win32 : posix;
  return (machine.env.PATH ?? '')
    .split(delimiter)
    .filter((folder) => folder !== '')
    .map((folder) => join(folder, isWindows ? `${name}.exe` : name))
    .find(machine.isFile);
}

/** Debian installs it in a folder that is not in the PATH of ordinary users. */
export const findNginx = (machine = THIS_MACHINE) =>
  findProgram('nginx', machine) ?? ['/usr/sbin/nginx'].find(machine.isFile);

/** Debian has a folder for each version, which is not in the PATH. `postgres` is beside the result. */
export const findInitdb = (machine = THIS_MACHINE) =>
  findProgram('initdb', machine) ??
  machine
    .list('/usr/lib/postgresql')
    .map((version) => `/usr/lib/postgresql/${version}/bin/initdb`)
    .findLast(machine.isFile);

export const SEAWEEDFS_FOLDER = fileURLToPath(new URL('../../.cache/seaweedfs', import.meta.url));

export const findSeaweedFs = (machine = THIS_MACHINE) =>
  [`${SEAWEEDFS_FOLDER}/bin/weed`].find(machine.isFile) ?? findProgram('weed', machine);

export const findWholeChromium = (machine = THIS_MACHINE) => findBrowser(CHROMIUM, machine);

export const findChromium = (machine = THIS_MACHINE) =>
  (machine.env[CHROMIUM.variable] ? undefined : findProgram('chromium-headless-shell', machine)) ??
  findWholeChromium(machine);

export const findFirefox = (machine = THIS_MACHINE) => findBrowser(FIREFOX, machine);

/** Debian has a folder of libraries for each processor architecture. Other distributions use /usr/libexec. */
export const findWebKit = (machine = THIS_MACHINE) =>
  [...machine.list('/usr/lib').map((it) => `/usr/lib/${it}`), '/usr/lib', '/usr/libexec']
    .map((folder) => `${folder}/webkit2gtk-4.1/MiniBrowser`)
    .find(machine.isFile);

function findBrowser(browser, machine) {
  const chosen = machine.env[browser.variable];
  if (chosen) return machine.isFile(chosen) ? chosen : undefined;
  return [
    ...browser.onPath.map((name) => findProgram(name, machine)),
    ...usualPlaces(browser, machine),
  ].find((path) => path !== undefined && machine.isFile(path));
}

function usualPlaces(browser, { platform, env, home }) {
  const below = (folders, paths, { join }) =>
    folders.filter(Boolean).flatMap((folder) => paths.map((path) => join(folder, path)));
  if (platform === 'darwin')
    return below(['/Applications', posix.join(home, 'Applications')], browser.darwin, posix);
  if (platform === 'win32')
    return below(
      [env.PROGRAMFILES, env['PROGRAMFILES(X86)'], env.LOCALAPPDATA],
      browser.win32,
      win32,
    );
  return browser.linux;
}

/** A place that does not exist, or that this user may not read, holds no program. */
function attempt(look) {
  try {
    return look();
  } catch {
    return undefined;
  }
}
