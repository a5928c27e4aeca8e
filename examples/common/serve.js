// The web server around the broker: its address, the page, health checks and a clean stop.
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import express from 'express';
import { claimDataDir, orRefuse, refuseToStart } from './startup.js';

const NO_PAGE = 'The page is missing: npm run build';
const { HOST, DATA_DIR, ORIGIN } = process.env;
if (ORIGIN && !(/^https?:\/\/[^/]+\/?$/.test(ORIGIN) && URL.canParse(ORIGIN)))
  refuseToStart('set ORIGIN to an address without a path, such as https://app.example.org');

/** @type {(variable: string, usual: number, max: number) => number} */
export function numberFrom(variable, usual, max) {
  const text = process.env[variable] || String(usual);
  if (!/^\d+$/.test(text) || Number(text) > max)
    refuseToStart(`set ${variable} to a number from 0 to ${max}`);
  return Number(text);
}

const host = HOST || '127.0.0.1';
const wantedPort = numberFrom('PORT', 3000, 65_535);
const proxies = numberFrom('PROXIES', 0, 10);
export const origins = ORIGIN ? [new URL(ORIGIN).origin] : [];
export const isDevelopment = process.argv.includes('--dev');
/** Whether other machines are meant to reach this server. */
export const isPublic =
  origins.length > 0 || proxies > 0 || !['127.0.0.1', '::1', 'localhost'].includes(host);
export const dataDir = await claimDataDir(DATA_DIR, isDevelopment);

/** @type {(response: import('express').Response, answer: Response) => Promise<void>} */
export async function send(response, answer) {
  response
    .status(answer.status)
    .setHeaders(answer.headers)
    .end(await answer.text());
}

/**
 * @param {string} title
 * @param {import('odradek/broker').EmbeddedBroker | import('odradek/broker').EmbeddedGateway} broker
 * @param {{ routes?: import('express').Router, beforeStop?: () => Promise<unknown> }} [options]
 */
export async function serve(title, broker, { routes, beforeStop } = {}) {
  const web = express().set('env', 'production'); // Otherwise its error pages show stack traces.
  web.set('trust proxy', proxies);
  const server = createServer(web);
  web.get('/healthz', (_, response) => response.send('ok'));
  web.get('/readyz', async (_, response) => {
    if (!isDevelopment && !existsSync('dist/index.html')) response.status(503).send(NO_PAGE);
    else response.sendStatus((await broker.readiness()).isReady ? 200 : 503);
  });
  if (routes) web.use(routes);
  const vite = isDevelopment ? await import('vite') : undefined;
  const sources = await vite?.createServer({ server: { middlewareMode: true, ws: { server } } });
  web.use(sources?.middlewares ?? express.static('dist'));
  web.get('/', (_, response) => response.status(503).send(NO_PAGE));
  broker.attach(server);
  await orRefuse(() => once(server.listen(wantedPort, host), 'listening'), 'HOST and PORT');

  async function stop() {
    if (!server.listening) return; // Ctrl+C arrives twice, because npm passes it on.
    server.close();
    await beforeStop?.();
    await broker.stop();
    process.exit(0);
  }
  process.on('SIGINT', stop).on('SIGTERM', stop);
  ('stopped' in broker ? broker.stopped : broker.ready).catch((error) => {
    process.stderr.write(`The broker has failed: ${error.stack}\n`);
    if (server.listening) process.exit(1);
  });
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address());
  if ('devConsoleUrl' in broker) process.stdout.write(`Console: ${broker.devConsoleUrl}\n`);
  process.stdout.write(`${title}: http://${host.includes(':') ? `[${host}]` : host}:${port}\n`);
}
