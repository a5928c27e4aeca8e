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

it('without a browser, the set-up of a user fails, names the command and does not call sudo', (context) => {
  context.skip(process.platform !== 'linux', 'needs Linux: apt');
  const folder = mkdtempSync(join(tmpdir(), 'odradek-setup-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const called = join(folder, 'called');
  for (const name of ['sudo', 'env', 'apt-get'])
    writeFileSync(join(folder, name), `#!/bin/sh\necho > ${called}\n`, { mode: 0o755 });
  const asUser = 'data:text/javascript,process.getuid = () => 1000';
  const { status, stderr } = spawnSync(
    process.execPath,
    ['--import', asUser, join(root, 'scripts/setup.mjs')],
    { encoding: 'utf8', env: { PATH: folder, TEST_CHROMIUM: join(folder, 'absent') } },
  );
  expect(stderr).toMatch(/^ {2}sudo apt-get install --no-install-recommends chromium /m);
  expect(status).toBe(1);
  expect(existsSync(called)).toBe(false);
});
