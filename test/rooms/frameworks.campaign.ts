/** Attaches rooms to the servers of web frameworks, with the packed package. Chromium plays the user. */
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { build } from 'esbuild';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Installation, copyBuild, packPackage } from '../installations/installation.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { freePort } from '../support/free-port.ts';
import { patientPage } from '../support/patient-context.ts';
import { startServerProcess } from './hosting/server-process.ts';

const PACKAGES =
  'express@5 socket.io@4 fastify@5 hono@4 @hono/node-server@2 next@16 react@19 react-dom@19 vite@8';
const ONLY_LOCAL = `const { fetch } = globalThis;
globalThis.fetch = (to, options) => /^https?:\\/\\/(127\\.0\\.0\\.1|localhost)[:/]/.test(to.url ?? to) ? fetch(to, options) : Promise.reject(new Error('offline'));`;
const CLIENT = `import { connect } from 'odradek';
const opening = connect({ brokers: '/bus' });
globalThis.roundTrip = async (text) => {
  const room = (await opening).room('lobby');
  await room.publish('messages', { value: text });
  for await (const { author, value } of room.follow('messages', { from: 'earliest' }))
    if (value === text) return author + ': ' + value;
};`;

/** This page matches every path, so Next.js ends every WebSocket but its own. */
const nextPage = (text: string): Record<string, string> => ({
  'next-site/pages/[[...path]].js': `export default function Page() { return <h1>${text}</h1>; }`,
});
const vitePage = (text: string): Record<string, string> => ({
  'vite-site/main.js': `document.querySelector('h1').textContent = '${text}'; import.meta.hot.accept();`,
});

const installation = new Installation();
const { folder } = installation;
/** Next.js would also ask the registry for its latest version, so it gets no `fetch` to other machines. */
const OFFLINE = {
  NEXT_TELEMETRY_DISABLED: '1',
  NODE_OPTIONS: `--require ${join(folder, 'only-local.cjs')}`,
};
const browser = sharedChromium();
let client: string;

function write(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
}

beforeAll(async () => {
  copyBuild(join(folder, 'package'));
  installation.install(packPackage(join(folder, 'package')), ...PACKAGES.split(' '));
  cpSync(join(import.meta.dirname, 'frameworks'), folder, { recursive: true });
  write({
    'only-local.cjs': ONLY_LOCAL,
    'vite-site/index.html': '<h1></h1><script type="module" src="/main.js"></script>',
    ...nextPage('before'),
    ...vitePage('before'),
  });
  const stdin = { contents: CLIENT, resolveDir: folder };
  client = (await build({ stdin, bundle: true, format: 'esm', write: false })).outputFiles[0]!.text;
});
afterAll(async () => {
  await browser.close();
  installation[Symbol.dispose]();
});

/** A message makes a round trip before and after `between`, in the same document and on the same socket. */
async function check(
  program: string,
  { path = '/login', variables = {}, between = async (_page: Page): Promise<void> => {} } = {},
): Promise<void> {
  await using server = await startServerProcess<{ port: number }>(folder, [program], {
    ...OFFLINE,
    FREE_PORT: String(await freePort()),
    ...variables,
  });
  await using page = await patientPage(browser);
  const sockets: string[] = [];
  page.on('websocket', (socket) => sockets.push(new URL(socket.url()).pathname));
  const origin = `http://127.0.0.1:${server.printed.port}`;
  await page.goto(`${origin}/login`);
  await page.goto(origin + path);
  await page.addScriptTag({ content: client, type: 'module' });
  await page.waitForFunction('globalThis.roundTrip !== undefined');
  expect(await page.evaluate('roundTrip("one")')).toBe('ann: one');
  await between(page);
  expect(await page.evaluate('roundTrip("two")')).toBe('ann: two');
  expect(sockets.filter((it) => it === '/bus')).toHaveLength(1);
  expect(await server.stop()).toBe(0);
}

const reloading = (files: Record<string, string>) => async (page: Page) => {
  await page.getByRole('heading', { name: 'before' }).waitFor();
  write(files);
  await page.getByRole('heading', { name: 'after' }).waitFor();
};

it('Express, beside Socket.IO', () =>
  check('express.mjs', {
    async between(page) {
      await page.addScriptTag({ url: '/socket.io/socket.io.js' });
      const greeting = `new Promise((resolve) => {
        const socket = io({ transports: ['websocket'] }).on('hi', () => resolve(socket.close().disconnected));
      })`;
      expect(await page.evaluate(greeting)).toBe(true);
    },
  }));

it('Fastify', () => check('fastify.mjs'));

it('Hono', () => check('hono.mjs'));

it("Vite's dev server, with hot reload", () =>
  check('vite.mjs', { path: '/', between: reloading(vitePage('after')) }));

it('Next.js in development, with hot reload', () =>
  check('next.mjs', { path: '/', between: reloading(nextPage('after')) }));

it('Next.js in production', async () => {
  const next = installation.tool('next/dist/bin/next');
  expect(installation.run(process.execPath, [next, 'build', 'next-site'], OFFLINE)).toMatchObject({
    succeeded: true,
  });
  await check('next.mjs', { path: '/', variables: { NODE_ENV: 'production' } });
});
