// Builds a library as ES modules and as CommonJS. If several entry points use the same code, the build puts this code
// in separate files (chunks), so that each class exists only once. However, esbuild can create chunks only for ES
// modules. So this script first builds the ES modules, and then converts each file to CommonJS.
import { decode, encode } from '@jridgewell/sourcemap-codec';
import { build, transform } from 'esbuild';
import { basename, extname, join } from 'node:path';
import { root } from '../tree.mjs';

const TARGETS = { node: 'node20', browser: 'es2022' };
const IMPORTED_PART = /((?:require|import)\("\.\/[\w-]+)\.js("\))/g;

/**
 * `entries` contains the source file of each entry point, by name. Resolves to
 * `{ modules, common, exportsOf, inputs }`: the ES modules and the CommonJS files (name, contents), the exports of each
 * entry point, and the paths of all sources.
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
    target: TARGETS[platform],
    minifySyntax: true,
    minifyWhitespace: true,
    // In Node, identifiers keep their names, so that stack traces stay readable. For pages, the application's bundler
    // would shorten the names anyway.
    minifyIdentifiers: platform === 'browser',
    sourcemap: 'external',
    chunkNames: 'part-[hash]',
    legalComments: 'none',
    logLevel: 'warning',
    absWorkingDir: root,
  });
  const maps = new Map(
    outputFiles.filter(isMap).map(({ path, text }) => [basename(path, '.map'), text]),
  );
  const modules = [];
  const common = [];
  for (const { path, text } of outputFiles.filter((file) => !isMap(file))) {
    const name = basename(path);
    modules.push(...withMap(name, text, maps.get(name)));
    common.push(...(await asCommonJs(name, text, maps.get(name), platform)));
  }
  const exportsOf = Object.fromEntries(
    Object.entries(metafile.outputs)
      .filter(([, { entryPoint }]) => entryPoint !== undefined)
      .map(([path, output]) => [basename(path, '.js'), output.exports]),
  );
  return { modules, common, exportsOf, inputs: Object.keys(metafile.inputs) };
}

/**
 * Files whose source maps contain no names. workerd.js contains a whole broker, so a map with names would make the
 * package much larger.
 */
const NAMELESS = new Set(['workerd.js']);

const isMap = ({ path }) => extname(path) === '.map';

async function asCommonJs(name, code, map, platform) {
  const translated = await transform(withInlineMap(code, map), {
    format: 'cjs',
    platform,
    target: TARGETS[platform],
    // Converts import() of a chunk to require(), because test runners with their own module system have no import().
    supported: { 'dynamic-import': false },
    minifyWhitespace: true,
    define: { 'import.meta.url': 'moduleUrl' },
    banner:
      platform === 'node' && code.includes('import.meta.url')
        ? "const moduleUrl=require('node:url').pathToFileURL(__filename).href;"
        : '',
    sourcemap: 'external',
    sourcefile: name,
  });
  const linked = translated.code.replaceAll(IMPORTED_PART, '$1.cjs$2');
  return withMap(name.replace(/\.js$/, '.cjs'), linked, translated.map);
}

const withInlineMap = (code, map) =>
  `${code}\n//# sourceMappingURL=data:application/json;base64,${Buffer.from(map).toString('base64')}\n`;

/**
 * Returns the file with a small source map. The map has no source texts, which are as long as the code. Stack traces
 * need only one position for each source line, and the positions with names.
 */
function withMap(name, code, map) {
  const { sourcesContent: _, mappings, names, ...rest } = JSON.parse(map);
  const isNamed = !NAMELESS.has(name);
  const lines = decode(mappings).map((positions) =>
    onePositionPerLine(isNamed ? positions : positions.map((each) => each.slice(0, 4))),
  );
  const contents = { ...rest, names: isNamed ? names : [], mappings: encode(lines) };
  return [
    { name: `${name}.map`, contents: JSON.stringify(contents) },
    { name, contents: `${code.trimEnd()}\n//# sourceMappingURL=${name}.map\n` },
  ];
}

/**
 * Removes the positions that stack traces do not need. `positions` are the entries of the source map for one generated
 * line. Each entry has the column in this line, and the source file with its line and column. Some entries have a name.
 */
function onePositionPerLine(positions) {
  let last = [];
  return positions.filter((position) => {
    const [, source, line, , name] = position;
    const isNeeded = source !== last[1] || line !== last[2] || name !== undefined;
    if (isNeeded) last = position;
    return isNeeded;
  });
}
