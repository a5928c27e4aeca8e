// Runs the broker, programs and pages of a given checkout, for the scripts that store what that version writes.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, readdir, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { build } from 'esbuild';
import { chromium } from 'playwright-core';
import { findChromium } from '../../scripts/setup/programs.mjs';

export const commandOf = (checkout) => `${checkout}/packages/cli/bin/odradek.js`;

export async function bundled(checkout, options) {
  const common = { bundle: true, format: 'esm', target: 'es2022', write: false };
  return (await build({ ...common, absWorkingDir: checkout, ...options })).outputFiles[0].text;
}

/** `kill` ends the broker as a crash does, and returns its files. */
export async function startBroker(checkout, ...settings) {
  const folder = await mkdtemp(join(tmpdir(), 'odradek-data-'));
  const args = ['up', '--json', '--data-dir', folder, '--port', '0', '--http-port', '0'];
  const broker = spawn(
    process.execPath,
    [commandOf(checkout), ...args, ...settings.flatMap((it) => ['--set', it])],
    { stdio: ['ignore', 'pipe', 'inherit'] },
  );
  process.on('exit', () => broker.kill('SIGKILL'));
  const { kafka, http, amqp } = JSON.parse((await once(broker.stdout, 'data'))[0]);
  const kill = async () => {
    broker.kill('SIGKILL');
    await once(broker, 'exit');
    return takeFiles(folder);
  };
  return { folder, kafka, amqp, upstream: /127\.0\.0\.1:\d+/.exec(http)[0], kill };
}

/** Removes the folder. Returns its files in Base64, by their paths. */
export async function takeFiles(folder) {
  const files = {};
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath ?? entry.path, entry.name);
    // The first two name a process of this machine, and the third only takes up space.
    if (entry.isFile() && !['odradek.pid', '~owner', 'reserve'].includes(entry.name))
      files[relative(folder, path)] = await readFile(path, 'base64');
  }
  await rm(folder, { recursive: true });
  return files;
}

/**
 * Calls the function `fill` of the page once for each list of arguments. Each call has a tab of its own, which is closed
 * without warning. Returns the storage of the browser.
 */
export async function fillBrowser(checkout, code, calls) {
  const served = {
    '/': '<script type="module" src="/page.js"></script>',
    '/page.js': await bundled(checkout, { stdin: { contents: code, resolveDir: checkout } }),
    '/tab.worker.ts': await bundled(checkout, {
      entryPoints: ['packages/web/src/worker/tab.worker.ts'],
    }),
    '/storage.js': await readFile(new URL('browser-storage.js', import.meta.url)),
  };
  const site = createServer(({ url }, response) => {
    response.setHeader('content-type', url === '/' ? 'text/html' : 'text/javascript');
    response.end(served[url]);
  });
  await once(site.listen(0, '127.0.0.1'), 'listening');
  const browser = await chromium.launch({ executablePath: findChromium() });
  const context = await browser.newContext();
  const open = async () => {
    const page = await context.newPage();
    await page.goto(`http://127.0.0.1:${site.address().port}/`);
    return page;
  };
  for (const call of calls) {
    const page = await open();
    await page.evaluate((args) => globalThis.fill(...args), call);
    await page.close();
  }
  const page = await open();
  const storage = await page.evaluate(async () => (await import('/storage.js')).dumpStorage());
  await browser.close();
  site.close();
  return storage;
}
