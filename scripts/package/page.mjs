// Builds the files of the package `odradek` that run in browsers, as readable ES modules. Code that several entry points
// use is in separate files (chunks), so that each class exists only once. Bundlers often fail to copy WebAssembly files
// and worker scripts into an application, so this script embeds both in JavaScript modules.
import { build } from 'esbuild';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { deflateRawSync } from 'node:zlib';
import { root, zstdWasmFile } from '../tree.mjs';
import { clusterProgram } from './cluster-program.mjs';
import { dependenciesInPages } from './dependencies.mjs';
import { PAGE_ENTRIES, PEER_DEPENDENCIES } from './entries.mjs';
import { pageGroups } from './page-groups.mjs';
import { workerPieces } from './worker-pieces.mjs';

/** A longer piece of a worker is spread over several modules, because Vite warns of files above 500 kB. */
const SLICE_LENGTH_MAX = 400_000;
const WORKER_OF_BUNDLERS =
  /new Worker\(new URL\('\.\/[\w-]+\.worker\.ts', import\.meta\.url\), \{ type: 'module' \}\)/;

/**
 * Resolves to `{ modules, workerMaps, inputs }`: the files of the library and the source maps of its workers, each with
 * a name and contents, and the paths of all sources.
 */
export async function pageLibrary() {
  const [program, cluster] = await Promise.all([workerPieces(), clusterProgram()]);
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: { ...PAGE_ENTRIES, 'kafkajs-buffer': 'packages/web/src/kafkajs/buffer.ts' },
    outdir: join(root, 'dist/lib/page'),
    chunkNames: 'part-[hash]',
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'browser',
    conditions: ['package'],
    target: 'es2022',
    // A page without a bundler cannot find other packages by their names, so these files contain everything. Only a
    // library that the application must share with this package stays outside.
    external: [...PEER_DEPENDENCIES, 'cloudflare:workers'],
    plugins: [
      parts(program, cluster),
      withoutBundlersWorkers(),
      dependenciesInPages(),
      pageGroups(),
    ],
    // The notices are in dist/LICENCES.txt.
    legalComments: 'none',
    logLevel: 'warning',
    metafile: true,
    write: false,
  });
  return {
    modules: outputFiles.map(({ path, text }) => ({ name: basename(path), contents: text })),
    workerMaps: [program.map, cluster.map],
    inputs: [...Object.keys(metafile.inputs), ...program.inputs, ...cluster.inputs],
  };
}

/** Cuts a text into as few slices of equal length as the limit allows. */
function slicesOf(text) {
  const count = Math.ceil(text.length / SLICE_LENGTH_MAX);
  const length = Math.ceil(text.length / count);
  return Array.from({ length: count }, (_, at) => text.slice(at * length, (at + 1) * length));
}

function parts(program, cluster) {
  const { hash, prelude, texts, firstLines, name, starts, piecesOfStorage } = program;
  const slices = texts.map(slicesOf);
  const importOf = (piece, at) => `() => import('odradek:worker-piece/${piece}/${at}')`;
  const imports = slices.map((own, piece) => `[${own.map((_, at) => importOf(piece, at))}]`);
  return {
    name: 'parts-of-the-package',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^odradek:/ }, ({ path }) => ({ path, namespace: 'part' }));
      onLoad({ filter: /worker-program$/, namespace: 'part' }, () => ({
        contents: `export const program = {
            build: '${hash}',
            pieces: [${imports}],
            firstLines: [${firstLines}],
            name: '${name}',
          };
          export const prelude = ${JSON.stringify(prelude)};
          export const starts = ${JSON.stringify(starts)};
          export const piecesOfStorage = ${JSON.stringify(piecesOfStorage)};`,
      }));
      onLoad({ filter: /worker-piece\//, namespace: 'part' }, ({ path }) => {
        const [, piece, at] = path.split('/');
        return { contents: `export default ${JSON.stringify([hash, slices[piece][at]])};` };
      });
      onLoad({ filter: /cluster-program$/, namespace: 'part' }, () => ({
        contents: `export default ${JSON.stringify({ name: cluster.name, text: cluster.text })};`,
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
