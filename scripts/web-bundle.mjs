// Bundles the client for web pages (packages/web/dist). The code that a page needs immediately is in one file. Code for
// special cases (such as consumer groups and compression) is in other files, which are loaded on demand.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { root } from './tree.mjs';

// The bundler is Rolldown, which comes with vite. Its output is 3 % smaller than esbuild's. Files that are loaded later
// import shared code from the first file. So shared code needs no files of its own.
const require = createRequire(fileURLToPath(import.meta.resolve('vite')));
const { rolldown } = await import(pathToFileURL(require.resolve('rolldown')).href);

/** Files in packages/web/src/bundle. An application loads one of them. */
const ENTRIES = ['producer', 'client', 'odradek'];

/**
 * Resolves to the chunks of all entries. Entries share no chunks. A chunk has a name, code, sources, and static and
 * dynamic imports.
 *
 * scripts/build-web.mjs writes the bundles, scripts/bundle-size.mjs measures them, and test/browser runs the client's
 * test suite with them.
 */
export const webBundle = async () => (await Promise.all(ENTRIES.map(bundled))).flat();

async function bundled(entry) {
  const bundle = await rolldown({
    cwd: root,
    input: { [entry]: join(root, `packages/web/src/bundle/${entry}.ts`) },
    platform: 'browser',
  });
  const output = {
    format: 'esm',
    minify: true,
    comments: false,
    chunkFileNames: `${entry}-[name].js`,
  };
  try {
    // Puts all code that is loaded together into one file, because gzip compresses one file better than two.
    const apart = chunksOf(await bundle.generate(output));
    const core = new Set(initialChunks(apart, `${entry}.js`).flatMap(({ sources }) => sources));
    // Only code that loads later needs `joined`, but it is too small for a file of its own.
    const isCore = (id) => core.has(id) || id.endsWith('joined.ts');
    const groups = [{ name: 'core', test: isCore }];
    return chunksOf(await bundle.generate({ ...output, codeSplitting: { groups } }));
  } finally {
    await bundle.close();
  }
}

export const isEntry = ({ name }) => ENTRIES.some((entry) => name === `${entry}.js`);

/** Returns a chunk and the chunks that it imports statically. */
export function initialChunks(chunks, name) {
  const byName = new Map(chunks.map((chunk) => [chunk.name, chunk]));
  const found = new Set([byName.get(name)]);
  for (const { imports } of found) for (const each of imports) found.add(byName.get(each));
  return [...found];
}

const chunksOf = ({ output }) =>
  output
    .filter(({ type }) => type === 'chunk')
    .map(({ fileName, code, modules, imports, dynamicImports }) => ({
      name: fileName,
      code,
      sources: Object.keys(modules).filter((id) => modules[id].renderedLength > 0),
      rendered: Object.fromEntries(
        Object.entries(modules).map(([id, { renderedLength }]) => [id, renderedLength]),
      ),
      imports,
      dynamicImports,
    }));
