/** The console for development: who reaches it, and when it is left out. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { silentLogger } from '@odradek/ports';
import { createLogger, createServer, preview } from 'vite';
import { afterEach, expect, it, vi } from 'vitest';
import WebSocket, { type ClientOptions } from 'ws';
import { startBroker, type EmbeddedBroker } from '../../../packages/node/src/entries/broker.ts';
import { odradek } from '../../../packages/node/src/entries/vite.ts';
import { freePort } from '../../support/free-port.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { opened } from '../hosting/hand-made-page.ts';
import { teamApp } from '../hosting/team-site.ts';

afterEach(() => void vi.unstubAllEnvs());

async function start(options = {}) {
  const warnings: string[] = [];
  const logger = {
    ...silentLogger,
    warn: (text: string) => warnings.push(text),
    child: () => logger,
  };
  const broker = await startBroker({ app: teamApp(), devConsole: true, logger, ...options });
  return Object.assign(broker, { warnings });
}

const dial = (url: string, options: ClientOptions = {}) =>
  opened(new WebSocket(`ws://${new URL(url).host}/kafka`, options)).then(
    (socket) => (socket.terminate(), 'open'),
    (error: Error) => error.message.slice(0, 3),
  );

it("takes only its own pages, and leaves the app's port as it was", async () => {
  const config = { 'odradek.websocket.allowed.origins': '*', 'odradek.http.allowed.hosts': '*' };
  await using broker = await start({ config, httpPort: 0 });
  const { origin, hostname } = new URL(broker.devConsoleUrl!);
  expect(hostname).toBe('127.0.0.1');
  expect(await dial(origin, { origin })).toBe('open');
  expect(await dial(origin, { origin: 'http://localhost:3000' })).toBe('403');
  const rebound = { origin: 'http://example.org', headers: { host: 'example.org' } };
  expect(await dial(origin, rebound)).toBe('403');
  expect(await dial(broker.url!)).toBe('404');
  expect(broker.warnings.join()).not.toMatch(/NO RULES|NO EFFECT/);
});

it('takes another port beside a second app', async () => {
  await using first = await start();
  await using second = await start();
  expect(second.devConsoleUrl).not.toBe(first.devConsoleUrl);
  expect(await dial(second.devConsoleUrl!)).toBe('open');
  expect(second.url).toBeUndefined();
});

it.each([
  ['production', {}, 'NODE_ENV is production'],
  [
    'development',
    { listeners: 'SASL_PLAINTEXT://127.0.0.1:0', 'sasl.enabled.mechanisms': 'SCRAM-SHA-256' },
    'it has no login',
  ],
])('is left out in %s with %j', async (environment, config, reason) => {
  vi.stubEnv('NODE_ENV', environment);
  await using broker = await start({ config });
  expect(broker.devConsoleUrl).toBeUndefined();
  expect(broker.warnings.join()).toContain(reason);
});

it.each([
  ['dev', 'development', {}, true],
  ['dev', 'development', { devConsole: false }, false],
  ['dev', 'production', {}, false],
  ['preview', 'development', { devConsole: true }, false],
])('vite %s in the mode %s with %j serves it: %s', async (command, mode, options, isServed) => {
  await using folder = await temporaryFolder();
  mkdirSync(join(folder.path, 'dist'));
  const lines: string[] = [];
  const brokers: EmbeddedBroker[] = [];
  const address = { host: '127.0.0.1', port: await freePort() };
  const dataDir = join(folder.path, 'data');
  const config = {
    configFile: false as const,
    root: folder.path,
    mode,
    customLogger: { ...createLogger('silent'), info: (line: string) => lines.push(line) },
    plugins: [odradek({ app: teamApp(), dataDir, onStart: (it) => brokers.push(it), ...options })],
    server: address,
    preview: address,
  };
  const vite = await (command === 'dev' ? (await createServer(config)).listen() : preview(config));
  vite.printUrls();
  await vite.close();
  const { devConsoleUrl } = brokers[0]!;
  expect(devConsoleUrl !== undefined).toBe(isServed);
  expect(/console: (\S+)/.exec(lines.join('\n'))?.[1]).toBe(devConsoleUrl);
});
