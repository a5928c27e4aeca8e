// Measures the size of each bundle that is listed in bundles.mjs. The bundles are built in memory.
import { build } from 'esbuild';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { consoleBundle, firstLoad } from '../console-bundle.mjs';
import { esbuildChunks } from '../esbuild-chunks.mjs';
import { workerPieces } from '../package/worker-pieces.mjs';
import { root, zstdWasmFile } from '../tree.mjs';
import { initialChunks, webBundle } from '../web-bundle.mjs';
import { brokers, builtAhead, consoleLoads, fromSources, workerLoads } from './bundles.mjs';
import { sizeOf } from './sizes.mjs';

/**
 * Returns the rows of each table in docs/reference/bundle-size.md. `later` has zstd.wasm and the chunks of client.js that are not
 * part of the first load.
 */
export async function measure() {
  const chunks = await webBundle();
  const client = chunksOf(chunks, 'client');
  return {
    builtAhead: builtAhead.map((row) => ({
      ...row,
      ...sizeOf(chunksOf(chunks, row.entry)[row.take]),
    })),
    later: [...client.all.filter((chunk) => !client.first.includes(chunk)), zstdWasm()].map(
      (chunk) => ({ name: chunk.name, ...sizeOf([chunk]) }),
    ),
    fromSources: await inTurn(fromSources, measureSource),
    brokers: await inTurn(brokers, measureSource),
    workerLoads: await measureWorker(),
    consoleLoads: await measureConsole(),
  };
}

const zstdWasm = () => ({ name: 'zstd.wasm', code: readFileSync(join(root, zstdWasmFile)) });

function chunksOf(chunks, entry) {
  const all = chunks.filter(({ name }) => name.startsWith(entry));
  const first = initialChunks(chunks, `${entry}.js`);
  return { all, first, group: [...first, ...all.filter(({ name }) => name.includes('group'))] };
}

async function inTurn(rows, measureRow) {
  const measured = [];
  for (const row of rows) measured.push({ ...row, ...(await measureRow(row)) });
  return measured;
}

/**
 * Splits the program into chunks, as the bundler of an application can do. Measures only the chunks that are loaded
 * immediately.
 */
async function measureSource({ source }) {
  const built = await build({
    stdin: { contents: source, resolveDir: join(root, 'packages/web'), sourcefile: 'entry.js' },
    bundle: true,
    minify: true,
    splitting: true,
    format: 'esm',
    platform: 'browser',
    target: 'es2022',
    legalComments: 'none',
    outdir: join(root, '.cache/bundle-size'),
    entryNames: 'entry',
    metafile: true,
    write: false,
    absWorkingDir: root,
    logLevel: 'warning',
  });
  return sizeOf(initialChunks(esbuildChunks(built), 'entry.js'));
}

async function measureWorker() {
  const { texts, chunks } = await workerPieces();
  const pieces = [chunks.first, ...chunks.later.map((chunk) => [chunk])].map((own, at) => ({
    code: texts[at],
    rendered: Object.fromEntries(
      own.flatMap(({ modules }) =>
        Object.entries(modules).map(([id, { renderedLength }]) => [id, renderedLength]),
      ),
    ),
  }));
  const loads = { first: pieces.slice(0, 1), all: pieces };
  return workerLoads.map((row) => ({ ...row, ...sizeOf(loads[row.take]) }));
}

async function measureConsole() {
  const files = (await consoleBundle()).map((file) => ({ ...file, code: file.contents }));
  const loads = {
    first: firstLoad(files),
    all: files.filter(({ name }) => !/\.(wasm|map)$/.test(name)),
  };
  return consoleLoads.map((row) => ({ ...row, ...sizeOf(loads[row.take]) }));
}
