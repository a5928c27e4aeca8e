// Bundles a page with an installed package `odradek`, as an application would, and serves it.
import { build } from 'esbuild';
import { createServer } from 'node:http';
import { basename } from 'node:path';
import { brotliCompressSync, gzipSync } from 'node:zlib';

const PAGE =
  '<!doctype html><link rel="icon" href="data:,"><script type="module" src="app.js"></script>';

/** Resolves to the texts of the files by their paths. `folder` contains node_modules/odradek. */
export async function bundleSite(folder, source) {
  const { outputFiles } = await build({
    stdin: { contents: source, resolveDir: folder },
    bundle: true,
    minify: true,
    splitting: true,
    format: 'esm',
    target: 'es2022',
    outdir: folder,
    entryNames: 'app',
    chunkNames: '[name]-[hash]',
    write: false,
    logLevel: 'warning',
  });
  const files = outputFiles.map(({ path, text }) => [
    `/${basename(path).replace(/^app-?.*\.js$/, 'app.js')}`,
    text,
  ]);
  return new Map([['/', PAGE], ...files]);
}

const ENCODERS = { br: brotliCompressSync, gzip: (text) => gzipSync(text, { level: 9 }) };
/** Brotli is slow, so a file is compressed once, and only if it is requested. */
const compressed = { br: new Map(), gzip: new Map() };

function encoded(text, encoding) {
  if (encoding === 'identity') return Buffer.from(text);
  if (!compressed[encoding].has(text)) compressed[encoding].set(text, ENCODERS[encoding](text));
  return compressed[encoding].get(text);
}

/**
 * Serves the files on loopback. `site.requests` lists every request as `{ path, bytes }`. While `site.isReachable` is
 * false, the server breaks the connection of each request for a file. `site.policy` is the Content-Security-Policy,
 * and `site.encoding` the compression. `onRequest` gets each path before the answer is sent.
 */
export async function serveSite(files, onRequest = () => {}) {
  const site = { origin: '', requests: [], isReachable: true, policy: '', encoding: 'identity' };
  const server = createServer(({ url }, response) => {
    const body = files.has(url) ? encoded(files.get(url), site.encoding) : undefined;
    if (body !== undefined && !site.isReachable) return void response.destroy();
    site.requests.push({ path: url, bytes: body?.length ?? 0 });
    onRequest(url);
    if (body === undefined) return void response.writeHead(204).end();
    response.writeHead(200, {
      'content-type': url.endsWith('/') ? 'text/html' : 'text/javascript; charset=utf-8',
      ...(site.encoding !== 'identity' && { 'content-encoding': site.encoding }),
      'cache-control': 'no-store',
      ...(site.policy && { 'content-security-policy': site.policy }),
    });
    response.end(body);
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  site.origin = `http://127.0.0.1:${server.address().port}`;
  return Object.assign(site, {
    server,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  });
}
