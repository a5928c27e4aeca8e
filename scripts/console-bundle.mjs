// Bundles the web console into an HTML page and a folder, console/, with the files that the page loads. Most of these
// files have a hash in their name, so that browsers can cache them indefinitely.
//
// esbuild must be a regular dependency of the console's package, because `npm start` runs this script without
// installing development dependencies.
import { build } from 'esbuild';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { esbuildChunks } from './esbuild-chunks.mjs';
import { consoleFolder, root, zstdWasmFile } from './tree.mjs';

const source = (name) => readFileSync(join(consoleFolder, name), 'utf8');
/** The client looks for this file next to its own files. So the name has no hash. */
const WASM = 'zstd.wasm';

/** Resolves to all files with their names, their bytes and their static imports. */
export async function consoleBundle() {
  const built = await build({
    entryPoints: {
      page: join(consoleFolder, 'src/page.ts'),
      console: join(consoleFolder, 'src/open-console.ts'),
    },
    bundle: true,
    minify: true,
    sourcemap: 'linked',
    splitting: true,
    format: 'esm',
    platform: 'browser',
    target: 'es2022',
    legalComments: 'none',
    // The paths in the source maps are relative to this folder.
    outdir: join(root, 'console'),
    entryNames: '[name]-[hash]',
    chunkNames: 'part-[hash]',
    metafile: true,
    write: false,
    absWorkingDir: root,
    logLevel: 'warning',
  });
  const outputs = esbuildChunks(built).map(({ code, ...chunk }) => ({ ...chunk, contents: code }));
  const nameOf = (entry) =>
    outputs.find(({ name }) => name.startsWith(`${entry}-`) && name.endsWith('.js')).name;
  const style = source('page.css');
  const icon = source('icon.svg');
  const styleName = hashed('page.css', style);
  const iconName = hashed('icon.svg', icon);
  const html = source('index.html')
    .replace('"page.js"', `"console/${nameOf('page')}"`)
    .replace('"page.css"', `"console/${styleName}"`)
    .replace('"icon.svg"', `"console/${iconName}"`);
  const text = (name, contents, imports = []) => ({
    name,
    contents: Buffer.from(contents),
    imports,
  });
  return [
    text('index.html', html),
    ...[
      ...outputs,
      text(styleName, style),
      text(iconName, icon),
      // Other pages use this name in a script tag. So the name has no hash.
      text('console.js', `export * from './${nameOf('console')}';\n`, [nameOf('console')]),
      { name: WASM, contents: readFileSync(join(root, zstdWasmFile)), imports: [] },
    ].map((file) => ({ ...file, name: `console/${file.name}` })),
  ];
}

/** Returns the files that the page loads at its start, without the views that are loaded later. */
export function firstLoad(files) {
  const byName = new Map(files.map((file) => [basename(file.name), file]));
  const found = new Set(
    [...byName.values()].filter(({ name }) =>
      /index\.html$|(console\/page|icon)-\w+\.\w+$/.test(name),
    ),
  );
  for (const { imports } of found) for (const each of imports) found.add(byName.get(each));
  return [...found];
}

function hashed(name, contents) {
  const hash = createHash('sha256').update(contents).digest('hex').slice(0, 8).toUpperCase();
  return name.replace('.', `-${hash}.`);
}
