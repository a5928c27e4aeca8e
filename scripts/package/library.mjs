// Builds a library for pages as ES modules. If several entry points use the same code, the build puts this code in
// separate files (chunks), so that each class exists only once.
import { build } from 'esbuild';
import { basename, extname, join } from 'node:path';
import { root } from '../tree.mjs';
import { minifiedAgain } from './minified-again.mjs';
import { withMap } from './source-map.mjs';

/**
 * `entries` contains the source file of each entry point, by name. Resolves to `{ modules, inputs }`: the files (name,
 * contents), and the paths of all sources.
 */
export async function library({ entries, platform, conditions = [], external, plugins = [] }) {
  const { outputFiles, metafile } = await build({
    entryPoints: entries,
    // The paths in the source maps are relative to this folder.
    outdir: join(root, 'dist/lib', platform),
    bundle: true,
    splitting: true,
    write: false,
    metafile: true,
    format: 'esm',
    platform,
    conditions,
    external,
    plugins,
    target: 'es2022',
    minify: true,
    sourcemap: 'external',
    chunkNames: 'part-[hash]',
    legalComments: 'none',
    logLevel: 'warning',
    absWorkingDir: root,
  });
  const maps = new Map(
    outputFiles.filter(isMap).map(({ path, text }) => [basename(path, '.map'), text]),
  );
  // Every file imports esbuild's helpers, also if it uses none. A page would download them as a file of their own.
  const [helpers] = Object.entries(metafile.outputs)
    .filter(
      ([path, { inputs, imports }]) =>
        !isMap({ path }) && imports.length + Object.keys(inputs).length === 0,
    )
    .map(([path]) => basename(path));
  const unused = `import"./${helpers}";`;
  const sources = new Map(
    Object.entries(metafile.outputs).map(([path, { inputs }]) => [
      basename(path),
      Object.keys(inputs).findLast((it) => it.startsWith('packages/')) ?? '',
    ]),
  );
  const modules = outputFiles
    .filter((file) => !isMap(file))
    .flatMap(({ path, text }) =>
      withMap(
        basename(path),
        ...minifiedAgain(
          withSortedImports(text, sources).replace(unused, ' '.repeat(unused.length)),
          maps.get(basename(path)),
        ),
      ),
    );
  return { modules, inputs: Object.keys(metafile.inputs) };
}

const IMPORT_OF_CHUNK = /import(?:\{[^}]*\}from)?"\.\/(part-\w+\.js)";/gy;

/**
 * An application's bundler writes the chunks in the order of their imports. Sorted by the paths of their sources, similar
 * code lies together and compresses better. Each chunk imports what it needs itself. The code behind the imports keeps its columns.
 */
function withSortedImports(code, sources) {
  const imports = [...code.matchAll(IMPORT_OF_CHUNK)]
    .sort(([, one], [, other]) => sources.get(other).localeCompare(sources.get(one), 'en'))
    .map(([statement]) => statement)
    .join('');
  return imports + code.slice(imports.length);
}

const isMap = ({ path }) => extname(path) === '.map';
