// Builds the files of the package `odradek` that run in browsers. Bundlers often fail to copy WebAssembly files and
// worker scripts into an application. So this script embeds the WebAssembly and the worker scripts in JavaScript
// modules.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { deflateRawSync } from 'node:zlib';
import { root, zstdWasmFile } from '../tree.mjs';
import { clusterProgram } from './cluster-program.mjs';
import { dependenciesInPages } from './dependencies.mjs';
import { PAGE_ENTRIES, PEER_DEPENDENCIES } from './entries.mjs';
import { inlinedNumbers } from './inlined-numbers.mjs';
import {
  assertInternal,
  isInside,
  readSources,
  shortNamesOf,
  withShortNames,
} from './internal-names.mjs';
import { library } from './library.mjs';
import { pageGroups } from './page-groups.mjs';
import { uniform } from './uniform-code.mjs';
import { workerPieces } from './worker-pieces.mjs';

const WORKER_OF_BUNDLERS =
  /new Worker\(new URL\('\.\/[\w-]+\.worker\.ts', import\.meta\.url\), \{ type: 'module' \}\)/;

/** `types` is the promise of the package's declarations. */
export async function pageLibrary(types = []) {
  const sources = readSources();
  const names = shortNamesOf(sources);
  const read = (path) => {
    const code = readFileSync(path, 'utf8');
    return uniform(isInside(path) ? withShortNames(code, names) : code);
  };
  const program = await workerPieces();
  const cluster = await clusterProgram();
  const { modules, inputs } = await library({
    entries: { ...PAGE_ENTRIES, 'kafkajs-buffer': 'packages/web/src/kafkajs/buffer.ts' },
    platform: 'browser',
    conditions: ['package'],
    // A page without a bundler cannot find other packages by their names, so these files contain everything. Only a
    // library that the application must share with this package stays outside.
    external: [...PEER_DEPENDENCIES, 'cloudflare:workers'],
    plugins: [
      parts(program, cluster.text),
      withoutBundlersWorkers(),
      smallProtocolCore(),
      countedErrorCodes(),
      dependenciesInPages(),
      inlinedNumbers(read),
      pageGroups(),
    ],
  });
  assertInternal(
    names,
    sources,
    (await types).map(({ contents }) => contents),
  );
  return { modules, inputs: [...inputs, ...program.inputs, ...cluster.inputs] };
}

function parts({ build, prelude, texts, starts, piecesOfStorage }, clusterText) {
  const imports = texts.map((_, piece) => `() => import('odradek:worker-piece/${piece}')`);
  return {
    name: 'parts-of-the-package',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^odradek:/ }, ({ path }) => ({ path, namespace: 'part' }));
      onLoad({ filter: /worker-program$/, namespace: 'part' }, () => ({
        contents: `export const program = { build: '${build}', pieces: [${imports}] };
          export const prelude = ${JSON.stringify(prelude)};
          export const starts = ${JSON.stringify(starts)};
          export const piecesOfStorage = ${JSON.stringify(piecesOfStorage)};`,
      }));
      onLoad({ filter: /worker-piece\/\d+$/, namespace: 'part' }, ({ path }) => ({
        contents: `export default ${JSON.stringify([build, texts[path.split('/')[1]]])};`,
      }));
      onLoad({ filter: /cluster-program$/, namespace: 'part' }, () => ({
        contents: `export default ${JSON.stringify(clusterText)};`,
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
 * esbuild puts all exports of `@odradek/protocol/core` into the first download of a page. Only servers need these two
 * files, so here `@odradek/protocol` exports them instead. The build fails if a module imports them from the core.
 */
function smallProtocolCore() {
  const lines = ['api-key', 'request-header'].map((name) => `export * from './${name}.ts';\n`);
  return {
    name: 'small-protocol-core',
    setup({ onLoad }) {
      onLoad({ filter: /\/packages\/protocol\/src\/(core|index)\.ts$/ }, ({ path }) => {
        const code = readFileSync(path, 'utf8');
        const contents = path.endsWith('index.ts')
          ? code + lines.join('')
          : lines.reduce((rest, line) => rest.replace(line, ''), code);
        return { contents, loader: 'ts' };
      });
    },
  };
}

/** The error codes count up from -1, and such numbers hardly compress. So a page gets only the names. */
function countedErrorCodes() {
  return {
    name: 'counted-error-codes',
    setup({ onLoad }) {
      onLoad({ filter: /\/packages\/protocol\/src\/error-codes\.ts$/ }, ({ path }) => {
        const code = readFileSync(path, 'utf8');
        const [table] = /(?<=const ErrorCode = )\{[^}]+\} as const/.exec(code);
        const entries = [...table.matchAll(/^ {2}(\w+): (-?\d+),$/gm)];
        if (entries.some(([, , number], at) => Number(number) !== at - 1))
          throw new Error(`${path}: expected codes without gaps`);
        const names = entries.map(([, name]) => name).join(' ');
        const counted = `Object.fromEntries('${names}'.split(' ').map((name, at) => [name, at - 1]))`;
        // The source map needs the same lines.
        return {
          contents: code.replace(table, counted + table.replaceAll(/./g, '')),
          loader: 'ts',
        };
      });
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
