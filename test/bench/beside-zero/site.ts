/** Serves the bundled page, and counts the bytes of its WebSocket on their way from the sync server. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { basename } from 'node:path';
import type { Duplex } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { build, type OutputFile } from 'esbuild';

const HTML = '<!doctype html><body><script type=module src=/page.js></script>';

export interface Site extends Disposable {
  readonly url: string;
  socketBytes: number;
  /** Of the scripts that pages have loaded. */
  gzipBytes(): number;
  /** The scripts stay available, as with a service worker. */
  setOffline(isOffline: boolean): void;
}

export async function startSite(entry: string, syncPort: number): Promise<Site> {
  const { outputFiles } = await build({
    ...{ entryPoints: { page: entry }, outdir: 'www', write: false, logLevel: 'error' },
    ...{ bundle: true, minify: true, splitting: true, format: 'esm' },
  });
  const [loaded, sockets] = [new Set<OutputFile>(), new Set<Duplex>()];
  let isOffline = false;
  const server = createServer({ maxHeaderSize: 65_536 }, ({ url }, response) => {
    const file = outputFiles!.find(({ path }) => `/${basename(path)}` === url);
    if (file) loaded.add(file);
    response.setHeader('content-type', file ? 'text/javascript' : 'text/html');
    response.writeHead(file || url === '/' ? 200 : 404).end(file?.contents ?? HTML);
  });
  server.on('upgrade', ({ url, headers }, page) => {
    if (isOffline) return void page.destroy();
    const inner = connect({ port: syncPort, host: '127.0.0.1', noDelay: true });
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    inner.write(`GET ${url} HTTP/1.1\r\n${lines.join('')}\r\n`);
    page.pipe(inner).pipe(page);
    inner.on('data', ({ length }) => (site.socketBytes += length));
    sockets.add(page);
    for (const it of [page, inner])
      it.on('error', () => {}).on('close', () => (page.end(), inner.destroy()));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const site: Site = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    socketBytes: 0,
    gzipBytes: () =>
      [...loaded].reduce((sum, it) => sum + gzipSync(it.contents, { level: 9 }).length, 0),
    setOffline(value) {
      isOffline = value;
      for (const socket of sockets) socket.destroy();
    },
    [Symbol.dispose]() {
      site.setOffline(true);
      server.close().closeAllConnections();
    },
  };
  return site;
}
