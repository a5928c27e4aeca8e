// The web server around the broker: its address, the page, health checks and a clean stop.
import { once } from 'node:events';
import { createServer } from 'node:http';
import express from 'express';

const { HOST, PORT, DATA_DIR, ORIGIN } = process.env;
if (ORIGIN && !/^https?:\/\/[^/]+\/?$/.test(ORIGIN))
  throw new Error('set ORIGIN to an address without a path, such as https://app.example.org');

const host = HOST || '127.0.0.1';
export const dataDir = DATA_DIR || '.odradek';
export const origins = ORIGIN ? [new URL(ORIGIN).origin] : [];
export const isDevelopment = process.argv.includes('--dev');
/** Whether other machines are meant to reach this server. */
export const isPublic = origins.length > 0 || !['127.0.0.1', '::1', 'localhost'].includes(host);

/**
 * @param {string} title
 * @param {import('odradek/broker').EmbeddedBroker | import('odradek/broker').EmbeddedGateway} broker
 * @param {{ routes?: import('express').Router, beforeStop?: () => Promise<unknown> }} [options]
 */
export async function serve(title, broker, { routes, beforeStop } = {}) {
  const web = express().set('env', 'production'); // Otherwise its error pages show stack traces.
  const server = createServer(web);
  web.get('/healthz', (_, response) => response.send('ok'));
  web.get('/readyz', async (_, response) => {
    response.sendStatus((await broker.readiness()).isReady ? 200 : 503);
  });
  if (routes) web.use(routes);
  const vite = isDevelopment ? await import('vite') : undefined;
  const sources = await vite?.createServer({ server: { middlewareMode: true, ws: { server } } });
  web.use(sources?.middlewares ?? express.static('dist'));
  web.get('/', (_, response) => response.status(503).send('The page is missing: npm run build'));
  broker.attach(server);
  await once(server.listen(Number(PORT || 3000), host), 'listening');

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
  process.stdout.write(`${title}: http://${host.includes(':') ? `[${host}]` : host}:${port}\n`);
}
