import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { findChromium, findFirefox, findWholeChromium } from './setup/programs.mjs';
import { root } from './tree.mjs';

const machineWith = (platform, files, env = {}) => ({
  platform,
  env,
  home: '/Users/ada',
  isFile: (path) => files.includes(path),
  list: () => [],
});

describe('the search for a browser', () => {
  it.each([
    ['linux', '/usr/bin/google-chrome', { PATH: '/bin:/usr/bin' }],
    ['linux', '/opt/microsoft/msedge/msedge', {}],
    ['darwin', '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome', {}],
    ['darwin', '/Users/ada/Applications/Chromium.app/Contents/MacOS/Chromium', {}],
    [
      'win32',
      'C:\\P86\\Microsoft\\Edge\\Application\\msedge.exe',
      { 'PROGRAMFILES(X86)': 'C:\\P86' },
    ],
    ['win32', 'D:\\bin\\chrome.exe', { PATH: 'C:\\Windows;D:\\bin' }],
  ])('on %s finds %s', (platform, path, env) => {
    expect(findChromium(machineWith(platform, [path], env))).toBe(path);
    expect(findFirefox(machineWith(platform, [path], env))).toBeUndefined();
    expect(findChromium(machineWith(platform, [], env))).toBeUndefined();
  });

  it('takes only the browser that the variable names', () => {
    const files = ['/bin/chromium', '/bin/chromium-headless-shell', '/mine'];
    const env = { PATH: '/bin', TEST_CHROMIUM: '/mine' };
    expect(findChromium(machineWith('linux', files, env))).toBe('/mine');
    expect(findWholeChromium(machineWith('linux', files.slice(0, 2), env))).toBeUndefined();
  });
});

describe.each([
  ['a user', 1000],
  ['root', 0],
])('without a browser, for %s,', (_, uid) => {
  /** The only programs in the PATH are stand-ins, which note that they were called. */
  function run(context, [script, ...args], variables = {}) {
    context.skip(process.platform !== 'linux', 'needs Linux: apt');
    const folder = mkdtempSync(join(tmpdir(), 'odradek-setup-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const called = join(folder, 'called');
    for (const name of ['sudo', 'env', 'apt-get'])
      writeFileSync(join(folder, name), `#!/bin/sh\necho > ${called}\n`, { mode: 0o755 });
    const env = {
      PATH: folder,
      TEST_CHROMIUM: join(folder, 'absent'),
      NODE_OPTIONS: `--import=data:text/javascript,process.getuid=()=>${uid}`,
      ...variables,
    };
    const command = [join(root, 'scripts', script), ...args];
    const { status, stderr } = spawnSync(process.execPath, command, { encoding: 'utf8', env });
    return { status, stderr, hasCalledApt: existsSync(called) };
  }
  const stderr = expect.stringMatching(
    /^ {2}sudo apt-get install --no-install-recommends chromium /m,
  );

  it('the set-up of `npm test` succeeds and installs nothing, even in CI', (context) => {
    expect(run(context, ['setup.mjs', '--portable'], { CI: 'true' })).toMatchObject({
      status: 0,
      hasCalledApt: false,
    });
  });

  it('the system tests fail, name the command and install nothing', (context) => {
    expect(run(context, ['test-system.mjs'])).toEqual({ status: 1, stderr, hasCalledApt: false });
  });

  it('the system tests install with --install and in CI, and fail if that has not helped', (context) => {
    const failure = { status: 1, stderr, hasCalledApt: true };
    expect(run(context, ['test-system.mjs', '--install'])).toEqual(failure);
    expect(run(context, ['test-system.mjs'], { CI: 'true' })).toEqual(failure);
  });
});
