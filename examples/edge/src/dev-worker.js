// Adds the console to worker.js for `npm run dev`. Never deploy this file: the console has no login, and can change all data.
import script from '../dist/console.txt';
import { teamOf } from './app.js';
import worker, { Tenant as DeployedTenant } from './worker.js';

const LOCAL = /^(127\.0\.0\.1|\[::1\]|([\w-]+\.)?localhost)$/;
const PAGE = `<!doctype html>
<html lang="en">
  <meta name="viewport" content="width=device-width, initial-scale=1" />
  <title>Odradek</title>
  <style>html, body { height: 100%; margin: 0 }</style>
  <script type="module" src="/console.js"></script>
</html>`;

/** @type {(text: string, type: string) => Response} */
const file = (text, type) =>
  new Response(text, {
    headers: { 'content-type': `${type}; charset=utf-8`, 'x-frame-options': 'DENY' },
  });

export class Tenant extends DeployedTenant {
  /** @param {Request} request */
  async fetch(request) {
    const { pathname } = new URL(request.url);
    return pathname === '/kafka' ? this.odradek.accept(request) : super.fetch(request);
  }
}

export default {
  ...worker,
  /** @param {Parameters<typeof worker.fetch>} args */
  async fetch(...args) {
    const [request, env] = args;
    const { hostname, origin, pathname } = new URL(request.url);
    if (!['/console', '/console.js', '/kafka'].includes(pathname)) return worker.fetch(...args);
    const isForwarded = ['forwarded', 'x-forwarded-for'].some((name) => request.headers.has(name));
    if (!LOCAL.test(hostname) || isForwarded)
      return new Response('The console is only served at localhost.', { status: 403 });
    if (pathname === '/console') return file(PAGE, 'text/html');
    if (pathname === '/console.js') return file(script, 'text/javascript');
    // Browsers let any site open a WebSocket to localhost.
    if (request.headers.get('origin') !== origin)
      return new Response('Only the console can connect here.', { status: 403 });
    return env.TENANTS.getByName(teamOf(hostname, env.TEAMS)).fetch(request);
  },
};
