// Builds the code of the package's web workers, and cuts it into pieces. A worker runs from a blob, so it cannot import
// files. Each `import()` in its sources therefore becomes a piece of program text, which the page downloads when the
// worker asks for it (packages/web/src/pieces).
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { rolldown } from 'rolldown';
import { root } from '../tree.mjs';
import { asFunction } from './module-as-function.mjs';
import { MAPS_FOLDER, mapOf } from './worker-maps.mjs';

const web = (path) => join(root, 'packages/web/src', path);
const WORKERS = { tab: web('worker/tab.worker.ts'), broker: web('worker/broker.worker.ts') };
const STORAGES = ['opfs', 'indexeddb'];
const pathOfStorage = (storage) => join(root, `packages/storage/src/${storage}/index.ts`);
const OUTPUT = { dir: MAPS_FOLDER, format: 'esm', chunkFileNames: '[name].js', comments: false };
/** A worker runs its pieces as scripts, which are strict only if they say so. */
const MINIFIED = { minify: true, sourcemap: 'hidden', postBanner: '"use strict";' };

/**
 * Resolves to what packages/web/src/entries/built.d.ts declares, with the `texts` of the pieces, their `hash` and their
 * source `map`. `inputs` and `chunks` are for reports.
 */
export async function workerPieces() {
  const [chunks, prelude] = await Promise.all([workerChunks(), script('pieces/prelude.worker.ts')]);
  const { first, later, numberOf, piecesOf } = numbering(chunks);
  // The empty line stands for the line that starts the worker, which follows the first piece if the others come later.
  const pieces = [[...first, { code: '' }], ...later.map((chunk) => [chunk])];
  const textOf = (scripts) => scripts.map(({ code }) => `${code.trimEnd()}\n`).join('');
  const texts = pieces.map(textOf);
  const linesBefore = (scripts) => textOf(scripts).split('\n').length - 1;
  const whole = [prelude, ...pieces.flat()];
  const firstLineOf = (part) => linesBefore(whole.slice(0, whole.indexOf(part)));
  const hash = createHash('sha256').update(texts.join('')).digest('hex').slice(0, 10);
  const name = `broker-${hash}.js`;
  const sections = [prelude, ...first, ...later].map((part) => ({
    offset: { line: firstLineOf(part), column: 0 },
    map: JSON.parse(part.map.toString()),
  }));
  const chunkWith = (path) => chunks.find(({ moduleIds }) => moduleIds.includes(path));
  const mapped = (keys, valueOf) => Object.fromEntries(keys.map((key) => [key, valueOf(key)]));
  return {
    hash,
    prelude: textOf([prelude]),
    firstLines: pieces.map(([part]) => firstLineOf(part)),
    name,
    map: mapOf(name, { version: 3, sections }),
    starts: mapped(
      Object.keys(WORKERS),
      (kind) => `odradekModules.require(${numberOf(chunkWith(WORKERS[kind]))});`,
    ),
    piecesOfStorage: mapped(STORAGES, (storage) => piecesOf(chunkWith(pathOfStorage(storage)))),
    texts,
    inputs: chunks.flatMap(({ moduleIds }) => moduleIds),
    chunks: { first, later },
  };
}

/** A module has the number of its piece. The modules that a worker needs to start share the first piece, and come last. */
function numbering(chunks) {
  const needed = new Set(
    chunks.filter(({ isEntry }) => isEntry).flatMap((entry) => closureOf(chunks, entry)),
  );
  const byName = chunks.toSorted((one, other) => (one.fileName < other.fileName ? -1 : 1));
  const first = byName.filter((chunk) => needed.has(chunk));
  const later = byName.filter((chunk) => !needed.has(chunk));
  const numbered = [undefined, ...later, ...first];
  const numberOf = (chunk) => numbered.indexOf(chunk);
  const piecesOf = (chunk) =>
    closureOf(chunks, chunk)
      .filter((each) => each === chunk || !needed.has(each))
      .map(numberOf);
  return { first, later, numberOf, piecesOf };
}

/** Turns each chunk into a call of `odradekModules.define`, before it is minified. */
const asDefinitions = () => ({
  name: 'as-definitions',
  renderChunk(code, { fileName }, _options, meta) {
    const chunks = Object.values(meta.chunks);
    const { numberOf, piecesOf } = numbering(chunks);
    const named = (file = `./${fileName}`) => chunks.find((it) => `./${it.fileName}` === file);
    const importedLater = new Set(chunks.flatMap(({ dynamicImports }) => dynamicImports));
    // The names of the exports would cost more than their positions. But the result of `import()` needs names.
    const keyOf = (chunk, name) =>
      importedLater.has(chunk.fileName) ? name : chunk.exports.indexOf(name);
    const definition = asFunction(code, {
      numberOf: (file) => numberOf(named(file)),
      piecesOf: (file) => piecesOf(named(file)),
      keyOf: (file, name) => keyOf(named(file), name),
    });
    definition.prepend(`odradekModules.define(${numberOf(named())},`).append(');');
    return { code: definition.toString(), map: definition.generateMap({ hires: 'boundary' }) };
  },
});

async function workerChunks() {
  const bundle = await bundleOf(WORKERS);
  const chunksOf = async (options) =>
    (await bundle.generate({ ...OUTPUT, ...options })).output.filter(
      ({ type }) => type === 'chunk',
    );
  try {
    // All code of the start becomes one module, so that it needs no imports and exports of its own.
    const apart = await chunksOf({});
    const core = new Set(
      apart
        .filter(({ isEntry }) => isEntry)
        .flatMap((entry) => closureOf(apart, entry))
        .flatMap(({ moduleIds }) => moduleIds),
    );
    // So does the code that each kind of storage needs.
    const [one, other] = STORAGES.map((storage) =>
      closureOf(
        apart,
        apart.find(({ moduleIds }) => moduleIds.includes(pathOfStorage(storage))),
      ),
    );
    for (const chunk of one.filter((each) => other.includes(each)))
      for (const id of chunk.moduleIds) core.add(id);
    for (const entry of Object.values(WORKERS)) core.delete(entry);
    const groups = [
      { name: 'core', test: (id) => core.has(id), includeDependenciesRecursively: false },
    ];
    const chunks = await chunksOf({
      ...MINIFIED,
      codeSplitting: { groups },
      plugins: [asDefinitions()],
    });
    for (const chunk of chunks) {
      if (chunk.moduleIds.some((id) => id.includes('/re2js/')))
        throw new Error('the code of the workers contains re2js, which their page must load');
      if (closureOf(chunks, chunk).some(({ imports }) => imports.includes(chunk.fileName)))
        throw new Error(`${chunk.fileName} imports itself, which pieces cannot do`);
    }
    return chunks;
  } finally {
    await bundle.close();
  }
}

async function script(path) {
  const bundle = await bundleOf(web(path));
  try {
    return (await bundle.generate({ ...OUTPUT, ...MINIFIED, format: 'iife' })).output[0];
  } finally {
    await bundle.close();
  }
}

const bundleOf = (input) =>
  rolldown({
    cwd: root,
    input,
    platform: 'browser',
    preserveEntrySignatures: 'allow-extension',
    resolve: { conditionNames: ['package-worker', 'browser', 'module', 'import', 'default'] },
    transform: { target: 'es2022' },
    plugins: [patternsInPage(), constantExports()],
  });

/** Returns a chunk and the chunks that it imports statically. */
function closureOf(chunks, chunk) {
  const found = new Set([chunk]);
  for (const { imports } of found)
    for (const name of imports) found.add(chunks.find(({ fileName }) => fileName === name));
  return [...found];
}

/** The page compares subscription patterns for its worker (entries/patterns-in-page.ts). */
const patternsInPage = () => ({
  name: 'patterns-in-page',
  resolveId: {
    filter: { id: /\/load-engine\.ts$/ },
    handler: () => web('entries/patterns-in-page.ts'),
  },
});

/** A piece gets the values of its imports once. It would not see a later assignment. */
const constantExports = () => ({
  name: 'constant-exports',
  transform: {
    filter: { id: /\/packages\/[^/]+\/src\//, code: /^export (let|var) /m },
    handler(_, id) {
      throw new Error(`${id} exports a variable, which the code of a worker must not do`);
    },
  },
});
