/** From an empty folder to a running app, as the quick start describes it. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import axe from 'axe-core';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sharedChromium } from '../support/shared-chromium.ts';
import { freePort } from '../support/free-port.ts';
import { patientPage } from '../support/patient-context.ts';
import { needsUnix } from '../support/systems.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { environment } from './installation.ts';
import { TARBALL } from './installed-build.ts';
import { testedSources } from './sources.ts';
import { Switch } from './switch.ts';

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

/** Light and dark, on a phone and on a desktop. */
async function expectAccessible(page: Page): Promise<void> {
  await page.evaluate(axe.source);
  for (const width of [390, 1280])
    for (const colorScheme of ['dark', 'light'] as const) {
      await page.setViewportSize({ width, height: 800 });
      await page.emulateMedia({ colorScheme });
      const { violations } = await page.evaluate<axe.AxeResults>(
        "axe.run({ resultTypes: ['violations'] })",
      );
      expect(
        violations.map(({ id, nodes }) => `${width} ${colorScheme} ${id}: ${nodes[0]!.html}`),
      ).toEqual([]);
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(width);
    }
}

describe.each(testedSources)(
  'odradek new, installed from %s,',
  { timeout: 600_000 },
  (name, source) => {
    let folder: Awaited<ReturnType<typeof temporaryFolder>>;
    let installedMs: number;
    beforeAll(async () => {
      folder = await temporaryFolder();
      const startedMs = performance.now();
      await source.installPackage(folder.path);
      installedMs = performance.now() - startedMs;
    });
    afterAll(() => folder[Symbol.asyncDispose]());

    const odradekNew = (...args: readonly string[]): { status: number | null; stderr: string } =>
      spawnSync('npx', ['--no', 'odradek', 'new', ...args], {
        cwd: folder.path,
        env: environment(),
        encoding: 'utf8',
      });

    /** The app is moved first, and the source of Odradek is deleted. */
    function install(template: string): string {
      expect(odradekNew(template, '--template', template)).toMatchObject({ status: 0 });
      const app = join(folder.path, 'moved', template);
      mkdirSync(join(folder.path, 'moved'), { recursive: true });
      renameSync(join(folder.path, template), app);
      rmSync(join(folder.path, TARBALL), { force: true });
      source.installApp(app);
      return app;
    }

    it('writes a chat in which two browsers talk, one of them offline for a while', async () => {
      const startedMs = performance.now() - installedMs;
      const app = install('team-chat');
      const { dependencies } = JSON.parse(readFileSync(join(app, 'package.json'), 'utf8'));
      expect(dependencies.odradek).toBe('file:vendor/odradek.tgz');
      await using server = await runDev(app);
      await using link = await Switch.to(server.port);
      await using browser = sharedChromium();
      const [ada, bob] = [await patientPage(browser), await patientPage(browser)];
      for (const [page, user, port] of [
        [ada, 'ada', server.port],
        [bob, 'bob', link.port],
      ] as const) {
        await page.goto(`http://127.0.0.1:${port}`);
        if (page === ada) {
          await page.getByRole('heading', { name: 'Sign in' }).waitFor();
          await expectAccessible(page);
        }
        await enter(page, 'Your name', user);
        await page.getByText('Online', { exact: true }).waitFor();
      }
      const sees = (page: Page, ...texts: readonly string[]): Promise<void> =>
        expect
          .poll(() =>
            page
              .locator('.message :is(b, .text)')
              .allTextContents()
              .then((all) => all.join(' ')),
          )
          .toEqual(texts.join(' '));
      await enter(ada, 'Message', 'hello');
      await sees(bob, 'ada hello');
      const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
      const firstMessage = seconds(performance.now() - startedMs);

      link.turnOff();
      await enter(bob, 'Message', 'from the train');
      await bob.getByText(', 1 unsent').waitFor();
      await enter(ada, 'Message', 'are you there?');
      await sees(ada, 'ada hello', 'ada are you there?');
      await ada.getByText('Online', { exact: true }).waitFor();
      await sees(bob, 'ada hello', 'bob from the train');
      await enter(bob, 'New task', 'buy a ticket');
      await bob.getByText(', 2 unsent').waitFor();
      await expectAccessible(bob);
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
          (page: Page) =>
            enter(page, 'Name', 'ada').then(() =>
              page.getByRole('button', { name: 'Order' }).click(),
            ),
        ],
      ])('writes %s', async (template, result, act) => {
        await using server = await runDev(install(template));
        await using browser = sharedChromium();
        const page = await patientPage(browser);
        await page.goto(`http://127.0.0.1:${server.port}`);
        await act(page);
        await page.getByText(result).waitFor();
        await expect.poll(() => page.locator('em, [aria-busy=true], [role=alert]').count()).toBe(0);
      });
  },
);
