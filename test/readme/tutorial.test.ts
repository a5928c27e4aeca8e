/**
 * Follows docs/start/tutorial.md in a folder that has only the installed package. All files come from the page's code
 * blocks, and the sentence in front of a block says what to do with it.
 */
import { execSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { ROOT } from '../installations/installation.ts';
import { copyInstalledBuild } from '../installations/installed-build.ts';
import { freePort } from '../support/free-port.ts';
import { patientContext } from '../support/patient-context.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { WAIT_MS_MAX, until } from '../support/until.ts';
import { blocksOf } from './blocks.ts';

const [PREPARATION, ...STEPS] = readFileSync(join(ROOT, 'docs/start/tutorial.md'), 'utf8').split(
  /^## (?=\d)/m,
);

/** The libraries have the checkout's versions, so that a new release cannot change the result. */
function prepare(folder: string): void {
  writeFileSync(join(folder, 'package.json'), '{}');
  for (const command of blocksOf(PREPARATION!)[0]!.code.trim().split('\n')) {
    const libraries = /^npm install (.+)/.exec(command)?.[1]?.split(' ');
    if (libraries === undefined) execSync(command, { cwd: folder });
    for (const name of libraries ?? [])
      symlinkSync(join(ROOT, 'node_modules', name), join(folder, 'node_modules', name), 'junction');
  }
}

function editFiles(folder: string, step: string): void {
  for (const { language, line, code } of blocksOf(step)) {
    if (language === 'sh') {
      expect(code).toBe('npx vite\n');
      continue;
    }
    const before = step.split('\n', line - 2).join(' ');
    const [, verb, name] = /(save|append) this (?:as|to) `(\S+)`: $/i.exec(before) ?? [];
    const [, edited, words] =
      /In `(\S+)`, replace the line with `([^`]+)` by this: $/.exec(before) ?? [];
    if (name !== undefined)
      (/save/i.test(verb!) ? writeFileSync : appendFileSync)(join(folder, name), code);
    else if (edited !== undefined) replaceLine(join(folder, edited), words!, code);
    else throw new Error(`the tutorial does not say what to do with this code:\n${code}`);
  }
}

function replaceLine(file: string, words: string, code: string): void {
  const lines = readFileSync(file, 'utf8').split(/(?<=\n)/);
  expect(lines.filter((line) => line.includes(words))).toHaveLength(1);
  writeFileSync(file, lines.map((line) => (line.includes(words) ? code : line)).join(''));
}

/** Returns a function that presses Ctrl-C. */
async function startVite(folder: string, port: number): Promise<() => Promise<unknown>> {
  const args = ['node_modules/vite/bin/vite.js', '--port', String(port), '--strictPort'];
  const child = spawn(process.execPath, args, { cwd: folder, env: { PATH: process.env['PATH'] } });
  const closed = once(child, 'close');
  const stop = (): Promise<unknown> => (child.kill('SIGINT'), closed);
  onTestFinished(async () => void (await stop()));
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
  await until(() => output.includes('Local') || child.exitCode !== null);
  expect(output).toContain('Local');
  return stop;
}

const task = (page: Page, title: string): Locator => page.locator('li', { hasText: title });
const click = (page: Page, title: string, name: string): Promise<void> =>
  task(page, title).getByRole('button', { name }).click();
const shows = (place: Locator, text: string): Promise<void> =>
  expect
    .poll(async () => (await place.allTextContents().catch(() => [])).join('\n'), {
      timeout: WAIT_MS_MAX,
    })
    .toContain(text);

async function add(page: Page, title: string): Promise<void> {
  await page.getByLabel('New task').fill(title);
  await page.getByRole('button', { name: 'Add' }).click();
  await shows(task(page, title), title);
}

it('a new user builds the app of the tutorial, and sees what its text promises', async () => {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'odradek-tutorial-')));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  await copyInstalledBuild(folder);
  prepare(folder);
  const port = await freePort();
  await using browser = sharedChromium();
  const context = await patientContext(browser);
  const errors: string[] = [];
  context.on('weberror', (error) => errors.push(String(error.error())));
  // Vite would reload the pages at moments that the test cannot wait for.
  await context.routeWebSocket(/\/\?token=/, () => {});
  const [ann, bob] = [await context.newPage(), await context.newPage()];
  const steps = [...STEPS];
  let stop = async (): Promise<unknown> => undefined;
  async function restart(step = ''): Promise<void> {
    for (const page of [ann, bob]) await page.goto('about:blank');
    await stop();
    editFiles(folder, step);
    stop = await startVite(folder, port);
    for (const [user, page] of Object.entries({ ann, bob })) {
      await page.goto(`http://localhost:${port}/?user=${user}`);
      await page.waitForFunction('document.querySelector("form").onsubmit !== null');
    }
  }
  const nextStep = (): Promise<void> => restart(steps.shift());

  await nextStep();
  await add(ann, 'Milk');
  await shows(task(bob, 'Milk'), 'Milk (ann) Open');

  await nextStep();
  await click(bob, 'Milk', 'Open');
  await shows(bob.getByRole('alert'), 'Not saved: not your task');
  await shows(task(bob, 'Milk'), 'Milk (ann) Open');
  await bob.reload();
  await bob.getByRole('button', { name: 'Discard' }).click();
  await expect.poll(() => bob.getByRole('alert').textContent()).toBe('');
  await click(ann, 'Milk', 'Open');
  await shows(task(bob, 'Milk'), 'Milk (ann) Done');

  await nextStep();
  await shows(ann.locator('footer'), 'online, 0 unsent');
  await stop();
  await add(ann, 'Tea');
  await shows(ann.locator('footer'), '1 unsent');
  await shows(task(ann, 'Tea'), 'Tea (ann, unsent)');
  await restart();
  await shows(task(bob, 'Tea'), 'Tea (ann) Open');

  await nextStep();
  // A page that has not loaded the votes yet could predict none offline.
  for (const page of [ann, bob]) await click(page, 'Milk', 'Votes');
  for (const page of [ann, bob]) {
    await shows(task(page, 'Milk'), 'Votes: 2');
    await shows(page.locator('footer'), 'online, 0 unsent');
  }
  await stop();
  for (const page of [ann, bob]) {
    await click(page, 'Tea', 'Votes');
    await shows(task(page, 'Tea'), 'Votes: 1');
    await shows(page.locator('footer'), '1 unsent');
  }
  await restart();
  for (const page of [ann, bob]) await shows(task(page, 'Tea'), 'Votes: 2');
  await click(bob, 'Tea', 'Votes');
  await shows(bob.getByRole('alert'), 'Not saved: you have voted');

  await nextStep();
  for (const title of ['Bread', 'Apples']) await add(ann, title);
  await shows(ann.locator('aside'), 'Next: Apples, Bread');
  await click(ann, 'Apples', 'Open');
  await shows(ann.locator('aside'), 'Next: Bread, Tea');
  await shows(task(ann, 'Apples'), 'Apples (ann) Done');

  await stop();
  await add(ann, 'Soap');
  await shows(ann.locator('footer'), '1 unsent');
  await nextStep();
  for (const title of ['Milk', 'Soap']) await shows(task(bob, title), 'priority 0');
  await add(bob, 'Salt');
  await shows(task(ann, 'Salt'), 'priority 1');

  expect(await bob.locator('li').count()).toBe(6);
  expect({ steps, errors }).toEqual({ steps: [], errors: [] });
});
