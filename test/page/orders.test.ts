/** Drives examples/orders in Chromium: in tabs alone, and on one broker with two hosts. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { assemble } from '../../packages/cli/src/commands/new/assemble.ts';
import { ACCESS, passwordOf } from '../support/template-access.ts';
import { freePort } from '../support/free-port.ts';
import { PersistentBrowser } from '../support/persistent-browser.ts';
import { run } from '../support/run.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const ROOT = join(import.meta.dirname, '../..');
/** In this folder, the import `odradek` finds the built package. */
const FOLDER = join(ROOT, '.cache/reader/orders');

beforeAll(async () => {
  rmSync(FOLDER, { recursive: true, force: true });
  assemble(join(ROOT, 'examples'), 'orders', FOLDER);
  const vite = join(ROOT, 'node_modules/vite/bin/vite.js');
  // Only React's build for development has the checks of StrictMode.
  const env = { ...process.env, NODE_ENV: 'development' };
  const { code, stderr } = await run(process.execPath, [vite, 'build', FOLDER], { env });
  if (code !== 0) throw new Error(`the example cannot be built: ${stderr}`);
});

async function kill(child: ChildProcess): Promise<void> {
  if (child.kill('SIGKILL')) await once(child, 'exit');
}

async function startShop() {
  const [port, brokerPort, folder] = [await freePort(), await freePort(), await temporaryFolder()];
  const env = {
    ...process.env,
    ...ACCESS,
    PORT: String(port),
    BROKER_PORT: String(brokerPort),
    BROKERS: `127.0.0.1:${brokerPort}`,
    DATA_DIR: join(folder.path, 'data'),
  };
  const children: ChildProcess[] = [];
  const browser = await PersistentBrowser.start(join(folder.path, 'profile'));
  onTestFinished(async () => {
    await Promise.all([browser.kill(), ...children.map(kill)]);
    await folder[Symbol.asyncDispose]();
  });
  return {
    /** Resolves when the program has printed its line. */
    async start(file: string, variables = {}): Promise<ChildProcess> {
      const child = spawn(process.execPath, file.split(' '), {
        cwd: FOLDER,
        env: { ...env, ...variables },
      });
      let [output, errors] = ['', ''];
      children.push(child);
      child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
      child.stderr.on('data', (chunk: Buffer) => (errors += chunk.toString()));
      await until(() => {
        if (child.exitCode !== null) throw new Error(`${file} has exited: ${errors}`);
        return output !== '';
      });
      return child;
    },
    /** Two host names have separate cookies and storage. */
    async open(rest: string, name = '127.0.0.1'): Promise<Page> {
      const page = await browser.tabs.newPage();
      await page.goto(`http://${name}:${port}/${rest}`);
      return page;
    },
  };
}

const shows = (page: Page, selector: string, ...texts: string[]): Promise<void> =>
  expect.poll(() => page.locator(selector).allTextContents()).toEqual(texts);

const press = (page: Page, name: string): Promise<void> =>
  page.locator(`button:text-is("${name}")`).dispatchEvent('click');

async function signIn(page: Page, name: string): Promise<void> {
  await page.fill('[name=name]', name);
  await page.fill('[name=password]', passwordOf(name));
  await press(page, 'Sign in');
  await shows(page, 'output', 'online');
}

async function order(page: Page, seconds: number): Promise<void> {
  await shows(page, 'h2', 'What would you like?');
  await page.fill('[name=seconds]', String(seconds));
  await press(page, 'Order');
}

async function expiresOnce(page: Page, spools: number): Promise<void> {
  await shows(page, 'h2', 'Not paid in time');
  await shows(page, 'ol code', 'place', 'reserved', 'xstate.after.payment.order.unpaid');
  await shows(page, 'ul li:first-child', `${spools} spools`);
}

it('runs in tabs alone, and goes on when the hosting tab is closed or frozen', async () => {
  const shop = await startShop();
  // It only serves the files.
  await shop.start('server.js --no-host');
  const first = await shop.open('?alone#ada/1');
  await shows(first, 'h2', 'What would you like?');
  const second = await shop.open('?alone#ada/1');
  await order(second, 2);
  await shows(second, 'ol li:nth-child(2) code', 'reserved');
  await first.close();
  await expiresOnce(second, 10);

  const third = await shop.open('?alone#ada/2');
  await order(third, 600);
  await shows(third, 'h2', 'Reserved for you');
  const devtools = await second.context().newCDPSession(second);
  await devtools.send('Page.setWebLifecycleState', { state: 'frozen' });
  await press(third, 'Pay');
  await shows(third, 'h2', 'Paid, thank you');
  await shows(third, 'ul li:first-child', '7 spools');
});

it('runs on a broker with two hosts: offline, signed out, for one user only, and when the hosts are killed', async () => {
  const shop = await startShop();
  const server = await shop.start('server.js --no-host');
  const ada = await shop.open('#ada/1');
  await signIn(ada, 'ada');
  await kill(server);
  await order(ada, 600);
  await shows(ada, '[aria-busy=true] :is(h2, p)', 'Asking the stock', '3 × spool for ada');

  await shop.start('server.js --no-host', { SECRET: 'another secret, which ends all sessions' });
  await ada.reload();
  await signIn(ada, 'ada');
  await shows(ada, '[aria-busy=true] h2', 'Asking the stock');
  const hosts = await Promise.all([shop.start('host.js'), shop.start('host.js')]);
  await shows(ada, '[aria-busy=false] h2', 'Reserved for you');

  const bob = await shop.open('?user=bob#ada/1', 'localhost');
  await signIn(bob, 'bob');
  await press(bob, 'Pay');
  await shows(bob, '[role=alert]', 'Refused: this is not your order OK');
  await shows(bob, 'h2', 'Reserved for you');
  await press(ada, 'Pay');
  await shows(bob, 'h2', 'Paid, thank you');

  await press(ada, 'New order');
  await order(ada, 2);
  await shows(ada, 'ol li:nth-child(2) code', 'reserved');
  // Either of them may have the order.
  await Promise.all([...hosts.map(kill), shop.start('host.js')]);
  await expiresOnce(ada, 7);
});
