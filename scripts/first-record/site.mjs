// Bundles a page with an installed package `odradek`, as an application would, and serves it compressed.
import { build } from 'esbuild';
import { createServer } from 'node:http';
import { basename } from 'node:path';
import { gzipSync } from 'node:zlib';

const PAGE =
  '<!doctype html><link rel="icon" href="data:,"><script type="module" src="/app.js"></script>';

/** Resolves to the files by their paths. `folder` contains node_modules/odradek. */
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
  return new Map(
    [['/', PAGE], ...files].map(([path, text]) => [path, gzipSync(text, { level: 9 })]),
  );
}

/**
 * Serves the files on loopback. `site.requests` lists every request as `{ path, bytes }`. While `site.isReachable` is
 * false, the server breaks the connection of each request for a file. `site.policy` is the Content-Security-Policy.
 * `onRequest` gets each path before the answer is sent.
 */
export async function serveSite(files, onRequest = () => {}) {
  const site = { origin: '', requests: [], isReachable: true, policy: '' };
  const server = createServer(({ url }, response) => {
    const body = files.get(url);
    if (body !== undefined && !site.isReachable) return void response.destroy();
    site.requests.push({ path: url, bytes: body?.length ?? 0 });
    onRequest(url);
    if (body === undefined) return void response.writeHead(204).end();
    response.writeHead(200, {
      'content-type': url === '/' ? 'text/html' : 'text/javascript',
      'content-encoding': 'gzip',
      'cache-control': 'no-store',
      ...(site.policy && { 'content-security-policy': site.policy }),
    });
    response.end(body);
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  site.origin = `http://127.0.0.1:${server.address().port}`;
  return Object.assign(site, {
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  });
}
