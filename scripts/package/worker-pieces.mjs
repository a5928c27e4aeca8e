// Builds the code of the package's web workers, and cuts it into pieces. A worker runs from a blob, so it cannot import
// files. Each `import()` in its sources therefore becomes a piece of program text, which the page downloads when the
// worker asks for it (packages/web/src/pieces).
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { rolldown } from 'rolldown';
import { errorCodesAsNumbers } from '../error-codes-as-numbers.mjs';
import { root } from '../tree.mjs';
import { keyDescriptions } from './key-descriptions.mjs';
import { asFunction } from './module-as-function.mjs';

const web = (path) => join(root, 'packages/web/src', path);
const WORKERS = { tab: web('worker/tab.worker.ts'), broker: web('worker/broker.worker.ts') };
const STORAGES = ['opfs', 'indexeddb'];
const pathOfStorage = (storage) => join(root, `packages/storage/src/${storage}/index.ts`);
const OUTPUT = { format: 'esm', minify: true, comments: false };

/**
 * Resolves to `{ build, prelude, texts, starts, piecesOfStorage }` (see entries/built.d.ts), with `inputs` and
 * `chunks` for reports. A module has the number of its piece. The first piece has all modules that a worker needs to start.
 */
export async function workerPieces() {
  const chunks = await workerChunks();
  const first = new Set(
    chunks.filter(({ isEntry }) => isEntry).flatMap((entry) => closureOf(chunks, entry)),
  );
  const later = chunks.filter((chunk) => !first.has(chunk));
  const numbered = [undefined, ...later, ...first];
  const named = (name) => chunks.find(({ fileName }) => `./${fileName}` === name);
  const numberOf = (chunk) => numbered.indexOf(chunk);
  const piecesOf = (chunk) =>
    closureOf(chunks, chunk)
      .filter((each) => each === chunk || !first.has(each))
      .map(numberOf);
  const importedLater = new Set(chunks.flatMap(({ dynamicImports }) => dynamicImports));
  // The names of the exports would cost more than their positions. But the result of `import()` needs names.
  const keyOf = (chunk, name) =>
    importedLater.has(chunk.fileName) ? name : chunk.exports.indexOf(name);
  const definitionOf = (chunk) =>
    `odradekModules.define(${numberOf(chunk)},${asFunction(chunk.code, {
      numberOf: (file) => numberOf(named(file)),
      piecesOf: (file) => piecesOf(named(file)),
      keyOf: (file, name) => keyOf(file === undefined ? chunk : named(file), name),
    })});\n`;
  const texts = [[...first].map(definitionOf).join(''), ...later.map(definitionOf)];
  const chunkWith = (path) => chunks.find(({ moduleIds }) => moduleIds.includes(path));
  const mapped = (keys, valueOf) => Object.fromEntries(keys.map((key) => [key, valueOf(key)]));
  return {
    build: createHash('sha256').update(texts.join('')).digest('base64url').slice(0, 10),
    prelude: await script('pieces/prelude.worker.ts'),
    starts: mapped(
      Object.keys(WORKERS),
      (kind) => `odradekModules.require(${numberOf(chunkWith(WORKERS[kind]))});`,
    ),
    piecesOfStorage: mapped(STORAGES, (storage) => piecesOf(chunkWith(pathOfStorage(storage)))),
    texts,
    inputs: chunks.flatMap(({ moduleIds }) => moduleIds),
    chunks: { first: [...first], later },
  };
}

async function workerChunks() {
  const bundle = await bundleOf(WORKERS, [keyDescriptions()]);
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
    const chunks = await chunksOf({ codeSplitting: { groups } });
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
    return `${(await bundle.generate({ ...OUTPUT, format: 'iife' })).output[0].code}\n`;
  } finally {
    await bundle.close();
  }
}

const bundleOf = (input, plugins = []) =>
  rolldown({
    cwd: root,
    input,
    platform: 'browser',
    preserveEntrySignatures: 'allow-extension',
    resolve: { conditionNames: ['package-worker', 'browser', 'module', 'import', 'default'] },
    transform: { target: 'es2022' },
    plugins: [patternsInPage(), constantExports(), errorCodesAsNumbers(), ...plugins],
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
