/** From an empty folder to a running app, as the quick start describes it. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { chromium, type Browser, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { chromiumFlags, findChromium } from '../support/chromium.ts';
import { freePort } from '../support/free-port.ts';
import { patientPage } from '../support/patient-context.ts';
import { needsUnix } from '../support/systems.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { environment, npm } from './installation.ts';
import { testedSources } from './sources.ts';
import { Switch } from './switch.ts';

const launch = (): Promise<Browser> =>
  chromium.launch({ executablePath: findChromium(), args: [...chromiumFlags] });

async function runDev(folder: string): Promise<AsyncDisposable & { readonly port: number }> {
  needsUnix('process groups');
  const port = await freePort();
  const child = spawn('npm', ['run', 'dev'], {
    cwd: folder,
    detached: true,
    env: { ...environment(), PORT: String(port) },
  });
  const closed = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
  await until(() => child.exitCode !== null || output.includes(`http://127.0.0.1:${port}`));
  if (child.exitCode !== null) throw new Error(`npm run dev has exited: ${output}`);
  return {
    port,
    [Symbol.asyncDispose]: async () =>
      void (process.kill(-child.pid!, 'SIGKILL') && (await closed)),
  };
}

async function enter(page: Page, label: string, text: string): Promise<void> {
  await page.getByRole('textbox', { name: label }).fill(text);
  await page.keyboard.press('Enter');
}

describe.each(testedSources)(
  'odradek new, installed from %s,',
  { timeout: 600_000 },
  (name, addressOf) => {
    let folder: Awaited<ReturnType<typeof temporaryFolder>>;
    let source: typeof folder;
    let address: string;
    let installedMs: number;
    beforeAll(async () => {
      [folder, source] = [await temporaryFolder(), await temporaryFolder()];
      address = addressOf(source.path);
      const startedMs = performance.now();
      npm(folder.path, 'install', '--prefix', '.', address);
      installedMs = performance.now() - startedMs;
    });
    afterAll(() => Promise.all([folder, source].map((it) => it[Symbol.asyncDispose]())));

    const odradekNew = (...args: readonly string[]): { status: number | null; stderr: string } =>
      spawnSync('npx', ['--no', 'odradek', 'new', ...args], {
        cwd: folder.path,
        env: environment(),
        encoding: 'utf8',
      });

    function install(template: string): string {
      expect(odradekNew(template, '--template', template)).toMatchObject({ status: 0 });
      const app = join(folder.path, template);
      // npm would remove this file if it built the package from git a second time.
      const mark = join(app, 'node_modules/odradek/mark');
      if (address.startsWith('git+')) writeFileSync(mark, '');
      npm(app, 'install');
      expect(existsSync(mark)).toBe(address.startsWith('git+'));
      return app;
    }

    it('writes a chat in which two browsers talk, one of them offline for a while', async () => {
      const startedMs = performance.now() - installedMs;
      const app = install('team-chat');
      const { dependencies } = JSON.parse(readFileSync(join(app, 'package.json'), 'utf8'));
      expect(dependencies.odradek).toContain(address);
      await using server = await runDev(app);
      await using link = await Switch.to(server.port);
      await using first = await launch();
      await using second = await launch();
      const [ada, bob] = [await patientPage(first), await patientPage(second)];
      for (const [page, user, port] of [
        [ada, 'ada', server.port],
        [bob, 'bob', link.port],
      ] as const) {
        await page.goto(`http://127.0.0.1:${port}`);
        await enter(page, 'Your name', user);
        await page.getByText('joined', { exact: true }).waitFor();
      }
      const sees = (page: Page, ...texts: readonly string[]): Promise<void> =>
        expect
          .poll(() => page.locator('[role=log] p').allTextContents())
          .toEqual(texts.toReversed());
      await enter(ada, 'Message', 'hello');
      await sees(bob, 'ada hello');
      const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
      const firstMessage = seconds(performance.now() - startedMs);

      link.turnOff();
      await enter(bob, 'Message', 'from the train');
      await bob.getByText('1 unsent').waitFor();
      await enter(ada, 'Message', 'are you there?');
      await sees(ada, 'ada hello', 'ada are you there?');
      await ada.getByText('joined', { exact: true }).waitFor();
      await sees(bob, 'ada hello', 'bob from the train');
      link.turnOn();
      for (const page of [ada, bob])
        await sees(page, 'ada hello', 'ada are you there?', 'bob from the train');

      await ada.getByRole('textbox', { name: 'Shared note' }).pressSequentially('agenda');
      await bob.locator('.cm-line', { hasText: 'agenda' }).waitFor();
      await bob.locator('.cm-ySelectionInfo', { hasText: 'ada' }).waitFor({ state: 'attached' });
      process.stdout.write(
        `from ${name}: installed after ${seconds(installedMs)}, first message after ${firstMessage}, ` +
          `all after ${seconds(performance.now() - startedMs)}\n`,
      );
    });

    it('asks for a template, and overwrites nothing', () => {
      expect(odradekNew('other')).toMatchObject({
        status: 2,
        stderr: expect.stringContaining('give --template'),
      });
      writeFileSync(join(folder.path, 'taken'), 'mine');
      for (const taken of ['taken', '.'])
        expect(odradekNew(taken, '-t', 'orders')).toMatchObject({
          status: 2,
          stderr: expect.stringContaining('not an empty folder'),
        });
    });

    if (process.env['TEST_INSTALLATIONS'] === 'all')
      it.each([
        ['shared-list', 'milk', (page: Page) => enter(page, 'New item', 'milk')],
        [
          'orders',
          'Reserved for you',
          (page: Page) => page.getByRole('button', { name: 'Order' }).click(),
        ],
      ])('writes %s', async (template, result, act) => {
        await using server = await runDev(install(template));
        await using browser = await launch();
        const page = await patientPage(browser);
        await page.goto(`http://127.0.0.1:${server.port}`);
        await act(page);
        await page.getByText(result).waitFor();
        await expect.poll(() => page.locator('em, [aria-busy=true], [role=alert]').count()).toBe(0);
      });
  },
);
