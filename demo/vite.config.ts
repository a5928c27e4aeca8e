/**
 * Configures how Vite builds the demo. The build adds a Content-Security-Policy to the page, and tells the demo's
 * service worker which files to cache for offline use.
 */
import { createHash } from 'node:crypto';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { defineConfig } from 'vite';
import type { Plugin } from 'vite';

const root = import.meta.dirname;

/**
 * The Content-Security-Policy of the demo. It allows only the page's own script and style files, and no inline scripts
 * or styles. It allows WebSockets to every server, because the user enters the server's address.
 */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "manifest-src 'self'",
  "worker-src 'self'",
  "connect-src 'self' ws: wss:",
  "base-uri 'none'",
  "form-action 'self'",
].join('; ');

/** Adds the policy to the page. This happens only in builds, because vite's development server adds inline styles. */
const policy: Plugin = {
  name: 'content-security-policy',
  apply: 'build',
  transformIndexHtml: () => [
    {
      tag: 'meta',
      attrs: { 'http-equiv': 'content-security-policy', content: POLICY },
      injectTo: 'head-prepend',
    },
  ],
};

/** Inserts the file names and the version into service-worker.js when the build has written all other files. */
const serviceWorker = (): Plugin => {
  let output = '';
  return {
    name: 'service-worker',
    apply: 'build',
    configResolved({ build }) {
      output = resolve(root, build.outDir);
    },
    closeBundle() {
      const files = readdirSync(output, { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile() && entry.name !== 'service-worker.js')
        .map((entry) => join(entry.parentPath, entry.name))
        .toSorted();
      const hash = createHash('sha256');
      for (const file of files) hash.update(relative(output, file)).update(readFileSync(file));
      const program = readFileSync(join(root, 'service-worker.js'), 'utf8');
      hash.update(program);
      const names = files.map((file) => relative(output, file).replaceAll('\\', '/'));
      // The browser requests the page with the URL of its folder, not with the name index.html.
      const paths = names.map((name) => (name === 'index.html' ? './' : name));
      writeFileSync(
        join(output, 'service-worker.js'),
        program
          .replace('__VERSION__', hash.digest('hex').slice(0, 12))
          .replace("['__FILES__']", JSON.stringify(paths)),
      );
    },
  };
};

export default defineConfig({
  root,
  // Relative addresses, so that any folder of any server can contain the page.
  base: './',
  plugins: [policy, serviceWorker()],
  worker: { format: 'es' },
  build: {
    outDir: 'dist',
    emptyOutDir: true,
    target: 'es2022',
    // The policy does not allow `data:` addresses.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
  },
});
