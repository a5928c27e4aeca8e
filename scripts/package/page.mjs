// Builds the files of the package `odradek` that run in browsers. Bundlers often fail to copy WebAssembly files and
// worker scripts into an application. So this script embeds the WebAssembly and the worker scripts in JavaScript
// modules.
import { build } from 'esbuild';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { deflateRawSync } from 'node:zlib';
import { root, zstdWasmFile } from '../tree.mjs';
import { PAGE_ENTRIES, PEER_DEPENDENCIES } from './entries.mjs';
import { library } from './library.mjs';

const WORKER_OF_BUNDLERS =
  /new Worker\(new URL\('\.\/[\w-]+\.worker\.ts', import\.meta\.url\), \{ type: 'module' \}\)/;

export async function pageLibrary() {
  const program = await workerProgram();
  return library({
    entries: PAGE_ENTRIES,
    platform: 'browser',
    conditions: ['package'],
    // A page without a bundler cannot find other packages by their names, so these files contain everything. Only a
    // library that the application must share with this package stays outside.
    external: PEER_DEPENDENCIES,
    plugins: [parts(program.code), withoutBundlersWorkers()],
  });
}

/**
 * One program for all kinds of workers. It is a classic script, because a program that starts from a blob cannot
 * import other files.
 */
async function workerProgram() {
  const { outputFiles, metafile } = await build({
    entryPoints: [join(root, 'packages/web/src/entries/package.worker.ts')],
    bundle: true,
    write: false,
    metafile: true,
    minify: true,
    format: 'iife',
    platform: 'browser',
    conditions: ['package-worker'],
    target: 'es2022',
    charset: 'ascii',
    legalComments: 'none',
    logLevel: 'warning',
    absWorkingDir: root,
    plugins: [withoutBundlersWorkers(), patternsInPage()],
  });
  if (Object.keys(metafile.inputs).some((path) => path.includes('/re2js/')))
    throw new Error('the program for workers contains re2js, which must be loaded on demand');
  return { code: outputFiles[0].text };
}

/** A worker cannot import re2js on demand, so its page compares subscription patterns for it. */
function patternsInPage() {
  return {
    name: 'patterns-in-page',
    setup({ onResolve }) {
      onResolve({ filter: /\/topic-patterns\/load-engine\.ts$/ }, () => ({
        path: join(root, 'packages/web/src/entries/patterns-in-page.ts'),
      }));
    },
  };
}

function parts(program) {
  return {
    name: 'parts-of-the-package',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^odradek:/ }, ({ path }) => ({ path, namespace: 'part' }));
      // The program is compressed to about a third of its size, and decompressed in the page.
      onLoad({ filter: /worker-program$/, namespace: 'part' }, () => ({
        contents: `export const loadProgram = async () => {
            const { default: compressed } = await import('odradek:worker-program/compressed');
            const decompression = new DecompressionStream('deflate-raw');
            return new Response(new Blob([compressed]).stream().pipeThrough(decompression)).text();
          };`,
      }));
      onLoad({ filter: /worker-program\/compressed$/, namespace: 'part' }, () => ({
        contents: deflateRawSync(program, { level: 9 }),
        loader: 'binary',
      }));
      // The WebAssembly code is compressed, too. esbuild embeds it as base64, which is a third longer than the bytes.
      onLoad({ filter: /zstd\.wasm$/, namespace: 'part' }, () => ({
        contents: `import { inflateSync } from 'fflate';
          import compressed from 'odradek:zstd.wasm/compressed';
          export default inflateSync(compressed);`,
        resolveDir: root,
      }));
      onLoad({ filter: /zstd\.wasm\/compressed$/, namespace: 'part' }, () => ({
        contents: deflateRawSync(readFileSync(join(root, zstdWasmFile)), { level: 9 }),
        loader: 'binary',
      }));
    },
  };
}

/**
 * Removes the expressions `new Worker(new URL(...))` from the code. The package does not need them, because its entry
 * points always pass the option `worker`. An application's bundler would look for the files that these expressions
 * name, and not find them.
 */
function withoutBundlersWorkers() {
  return {
    name: 'without-bundlers-workers',
    setup({ onLoad }) {
      onLoad({ filter: /\/packages\/web\/src\/(worker|cluster)\/[\w-]+\.ts$/ }, ({ path }) => {
        const code = readFileSync(path, 'utf8');
        const contents = code.replace(
          WORKER_OF_BUNDLERS,
          "(() => { throw new TypeError('`worker` is missing'); })()",
        );
        return { contents, loader: 'ts' };
      });
    },
  };
}
