/** Drives examples/edge in Chromium, with the built package. */
import { execFile } from 'node:child_process';
import { readFileSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Page } from 'playwright-core';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { WebSocket, type ClientOptions } from 'ws';
import { assemble } from '../../packages/cli/src/commands/new/assemble.ts';
import { connect } from '../../packages/node/src/entries/index.ts';
import { opened } from '../rooms/hosting/hand-made-page.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { patientPage } from '../support/patient-context.ts';
import { expectLimitedAttempts } from '../support/limited-attempts.ts';
import { ACCESS } from '../support/template-access.ts';
import { bundleWorker } from './bundle-worker.ts';
import { startWorkerd } from './workerd.ts';

const ROOT = join(import.meta.dirname, '../..');
/** In this folder, the import `odradek` finds the built package. */
const FOLDER = join(ROOT, '.cache/reader/edge');
const PASSWORD = 'the password of cy';

async function signInAsCy(page: Page, password: string): Promise<void> {
  await page.getByLabel('Name').fill('cy');
  await page.getByLabel('Password').fill(password);
  await page.keyboard.press('Enter');
}

const shows = (page: Page, id: string, text: string): Promise<void> =>
  expect.poll(() => page.locator(`#${id}`).textContent()).toBe(text);

const read = (file: string): string => readFileSync(join(FOLDER, file), 'utf8');

/** Returns "open", or the status of the refusal. */
const dialKafka = (port: number, options: ClientOptions): Promise<string> =>
  opened(new WebSocket(`ws://127.0.0.1:${port}/kafka`, options)).then(
    (socket) => (socket.terminate(), 'open'),
    (error: Error) => error.message.slice(0, 3),
  );

beforeAll(async () => {
  rmSync(FOLDER, { recursive: true, force: true });
  assemble(join(ROOT, 'examples'), 'edge', FOLDER);
  for (const script of ['build:console', 'build'])
    await promisify(execFile)('npm', ['run', '--no-update-notifier', script], { cwd: FOLDER });
});

it('runs a chat and a poll for each team', async () => {
  await using workerd = await startWorkerd({
    entry: join(FOLDER, 'src/worker.js'),
    usesPackage: true,
    objects: { TENANTS: 'Tenant' },
    variables: {
      TEAMS: ['acme', 'globex'],
      USERS_GLOBEX: `cy:${PASSWORD}`,
      SECRET: 'a secret that only these tests know',
    },
    assets: join(FOLDER, 'public'),
  });
  const { port } = workerd;
  const browser = sharedChromium();
  onTestFinished(() => browser.close());
  const open = async (team: string, user: string): Promise<Page> => {
    const page = await patientPage(browser);
    await page.goto(`http://${team}.localhost:${port}/?user=${user}`);
    if (team === 'globex') await signInAsCy(page, PASSWORD);
    await shows(page, 'status', `${user} is online`);
    return page;
  };
  const ada = await open('acme', 'ada');
  await shows(ada, 'members', 'ada');
  const [bob, cy] = [await open('acme', 'bob'), await open('globex', 'cy')];
  await shows(ada, 'members', 'ada, bob');

  await bob.getByLabel('Message').fill('<b>hello</b>');
  await bob.getByText('Send').click();
  await shows(ada, 'log', 'bob: <b>hello</b>');
  await bob.evaluate("document.querySelector('[name=text]').removeAttribute('maxlength')");
  await bob.getByLabel('Message').fill('x'.repeat(501));
  await bob.getByText('Send').click();
  await bob.getByRole('button', { name: 'Try again' }).waitFor();
  await bob.reload();
  await bob.getByRole('button', { name: 'Discard' }).click();
  await shows(bob, 'refusals', '');
  const ask = async (page: Page, seconds: number): Promise<void> => {
    await page.getByLabel('Question').fill('Lunch?');
    await page.getByLabel('Seconds').fill(String(seconds));
    await page.getByRole('button', { name: 'Ask' }).click();
  };
  await ask(ada, 3600);
  await bob.locator('#yes').click();
  await shows(ada, 'result', 'Lunch? 1 yes, 0 no (open)');
  await ask(cy, 1);
  await shows(cy, 'result', 'Lunch? 0 yes, 0 no (closed)');
  await shows(cy, 'log', '');

  await cy.evaluate("localStorage.setItem('token of cy', 'expired')");
  await cy.reload();
  await cy.getByLabel('Message').fill('kept');
  await cy.getByText('Send').click();
  await signInAsCy(cy, 'not the password');
  await shows(cy, 'problem', 'The name or the password is wrong.');
  await cy.getByText('1 unsent').waitFor();
  await signInAsCy(cy, PASSWORD);
  await shows(cy, 'status', 'cy is online');
  await shows(cy, 'log', 'cy: kept');

  const statusOf = async (path: string, init?: RequestInit): Promise<number> =>
    (await fetch(`http://127.0.0.1:${port}${path}`, init)).status;
  expect([await statusOf('/healthz'), await statusOf('/readyz')]).toEqual([200, 200]);
  expect([await statusOf('/console'), await statusOf('/console.js')]).toEqual([404, 404]);
  expect(await dialKafka(port, { origin: workerd.url })).toBe('404');
  const headers = { origin: 'https://acme.example.org' };
  expect(await statusOf('/token', { method: 'POST', body: 'ada', headers })).toBe(403);

  const token = await cy.evaluate<string>("localStorage.getItem('token of cy')");
  const atAcme = connect({ rooms: `ws://127.0.0.1:${port}/bus`, credentials: async () => token });
  await expect(atAcme).rejects.toMatchObject({ name: 'AuthenticationFailed' });
});

it('limits the wrong passwords of each client', async () => {
  await using workerd = await startWorkerd({
    entry: join(FOLDER, 'src/worker.js'),
    usesPackage: true,
    objects: { TENANTS: 'Tenant' },
    variables: { TEAMS: ['acme'], USERS_ACME: `cy:${PASSWORD}`, SECRET: ACCESS.SECRET },
  });
  await expectLimitedAttempts(`${workerd.url}/token`, `cy:${PASSWORD}`, 'cf-connecting-ip');
});

it("serves each team's console in development, and only to its own page at localhost", async () => {
  await using workerd = await startWorkerd({
    entry: join(FOLDER, /wrangler@4 dev (\S+)/.exec(read('package.json'))![1]!),
    usesPackage: true,
    objects: { TENANTS: 'Tenant' },
    variables: { TEAMS: ['acme', 'globex'], SECRET: ACCESS.SECRET },
    assets: join(FOLDER, 'public'),
  });
  const { port, url: origin } = workerd;
  const browser = sharedChromium();
  onTestFinished(() => browser.close());
  const [app, page] = [await patientPage(browser), await patientPage(browser)];
  for (const host of ['localhost', 'globex.localhost']) {
    await app.goto(`http://${host}:${port}/?user=ada`);
    await shows(app, 'status', 'ada is online');
    await app.getByLabel('Message').fill(`hello at ${host}`);
    await app.getByText('Send').click();
    await page.goto(`http://${host}:${port}/console`);
    await page.waitForURL(/#\/data/);
    await page.goto(`http://${host}:${port}/console#/data?room=lobby&table=messages`);
    await page.getByRole('row', { name: `hello at ${host}` }).waitFor();
    expect(await page.getByRole('row', { name: 'hello at' }).count()).toBe(1);
  }
  await app.evaluate("document.forms.say.text.removeAttribute('maxlength')");
  await app.getByLabel('Message').fill('too long'.repeat(100));
  await app.getByText('Send').click();
  await page.getByRole('link', { name: 'Rooms', exact: true }).click();
  await page.getByRole('row', { name: 'lobby messages' }).waitFor();
  await page.getByRole('link', { name: 'Activity', exact: true }).click();
  await page.getByRole('button', { name: 'Refused 1' }).click();
  await page.getByRole('row', { name: /messages.*ada/ }).waitFor();

  expect(await dialKafka(port, { origin })).toBe('open');
  const others: ClientOptions[] = [
    {},
    { origin: 'https://example.org' },
    { origin: 'http://127.0.0.1:3000' },
    { origin: 'http://localhost.example.org', headers: { host: 'localhost.example.org' } },
    { origin, headers: { 'x-forwarded-for': '192.0.2.1' } },
  ];
  for (const options of others)
    expect([options, await dialKafka(port, options)]).toEqual([options, '403']);
});

it('leaves the console out of all that is deployed', async () => {
  const hasConsole = (text: string): boolean => text.includes('odradek-console');
  expect(hasConsole(read('dist/console.txt'))).toBe(true);
  const main = /"main": "(.+)"/.exec(read('wrangler.jsonc'))![1]!;
  expect(hasConsole(await bundleWorker(join(FOLDER, main), true))).toBe(false);
  const assets = readdirSync(join(FOLDER, 'public'), { recursive: true, encoding: 'utf8' });
  expect(assets.filter((it) => it.includes('.') && hasConsole(read(`public/${it}`)))).toEqual([]);
});
