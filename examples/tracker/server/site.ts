/** All that is served beside the rooms: the page, the accounts and the health checks. */
import { existsSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import compression from 'compression';
import express from 'express';
import type { Accounts } from './accounts.ts';
import type { Settings } from './settings.ts';

const NO_PAGE = 'The page is missing: npm run build';
const POLICY =
  "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data: blob:; frame-ancestors 'none'";

export async function createSite(
  { PROXIES, isDevelopment }: Settings,
  accounts: Accounts,
  isReady: () => Promise<boolean>,
): Promise<Server> {
  // In any other `env`, error pages show stack traces.
  const site = express().set('env', 'production').set('trust proxy', PROXIES);
  const server = createServer(site);
  site.get('/healthz', (_, response) => response.sendStatus(200));
  site.get('/readyz', async (_, response) => {
    if (!isDevelopment && !existsSync('dist/index.html')) response.status(503).send(NO_PAGE);
    else response.sendStatus((await isReady()) ? 200 : 503);
  });
  site.all('/api/auth/*path', accounts.handle);

  if (isDevelopment) {
    const vite = await import('vite');
    site.use(
      (await vite.createServer({ server: { middlewareMode: true, ws: { server } } })).middlewares,
    );
    return server;
  }
  site.use(compression());
  site.use('/assets', express.static('dist/assets', { immutable: true, maxAge: '1y' }));
  site.use(
    express.static('dist', {
      setHeaders: (response) => response.setHeader('Content-Security-Policy', POLICY),
    }),
  );
  site.get('/', (_, response) => response.status(503).send(NO_PAGE));
  return server;
}
