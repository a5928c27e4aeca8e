// Builds the package `odradek` into dist/. npm runs this script for `npm pack` and `npm publish`, and when a user
// installs the package from a git URL. With the option `--trial`, the script builds the package into
// .cache/reader/node_modules. The tests use that build like an installed package.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { consoleBundle } from './console-bundle.mjs';
import { billOfMaterials, librariesIn, noticesOf } from './package/bundled-libraries.mjs';
import { NODE_ENTRIES } from './package/entries.mjs';
import { declarations } from './package/declarations.mjs';
import { kafkajsReplacements } from './package/kafkajs-replacements.mjs';
import { nodeLibrary } from './package/node-library.mjs';
import { pageLibrary } from './package/page.mjs';
import { consoleDistFolder, root, zstdWasmFile } from './tree.mjs';

const isTrial = process.argv.includes('--trial');
const READER = join(root, '.cache/reader');
const PACKAGE = isTrial ? join(READER, 'node_modules/odradek') : root;
const FOLDER = join(PACKAGE, 'dist');

execFileSync(process.execPath, [join(root, 'scripts/build-console.mjs')], { stdio: 'inherit' });
const [node, page, types] = await Promise.all([nodeLibrary(), pageLibrary(), declarations()]);
rmSync(FOLDER, { recursive: true, force: true });
cpSync(join(root, 'scripts/package/bin'), join(FOLDER, 'bin'), { recursive: true });
for (const { name, contents } of node.files) put(`lib/node/${name}`, contents);
for (const name of Object.keys(NODE_ENTRIES)) put(`lib/node/${name}.mjs`, asModule(name));
for (const { name, contents } of page.modules) put(`lib/page/${name}`, contents);
for (const { name, contents } of page.workerMaps) put(`workers/${name}`, contents);
for (const { name, contents } of kafkajsReplacements()) put(`lib/kafkajs/${name}`, contents);
for (const { name, contents } of types) put(`types/${name}`, contents);
put('types/package.json', '{ "type": "commonjs" }\n');
// Versions of Node without built-in zstd need this file. packages/compression/src/zstd.ts loads it from lib/node.
cpSync(join(consoleDistFolder, 'console/zstd.wasm.br'), join(FOLDER, 'lib/node/zstd.wasm.br'));
// Copies the console only in Brotli's encoding. The broker converts a file for clients that do not accept it.
// The folder also has the files of the previous build, for pages that are still open.
const consoleFiles = await consoleBundle();
for (const { name } of consoleFiles)
  cpSync(join(consoleDistFolder, `${name}.br`), join(FOLDER, 'console/dist', `${name}.br`));
// For `odradek new`.
cpSync(join(root, 'examples'), join(FOLDER, 'templates'), {
  recursive: true,
  filter: (path) =>
    !/^(node_modules|dist|\..*)$/.test(basename(path)) && !/examples.[\w-]+.data$/.test(path),
});
if (isTrial) {
  cpSync(join(root, 'package.json'), join(PACKAGE, 'package.json'));
  // Without this file, programs in the folder would belong to the checkout, and `odradek` would resolve to the
  // sources.
  writeFileSync(join(READER, 'package.json'), '{ "private": true }\n');
}
const ofConsole = consoleFiles.flatMap(({ rendered = {} }) => Object.keys(rendered));
const libraries = librariesIn({
  'dist/lib/node': [...node.inputs, zstdWasmFile],
  'dist/lib/page': [...page.inputs, zstdWasmFile],
  'dist/console': [...ofConsole, zstdWasmFile],
});
put('LICENCES.txt', noticesOf(libraries));
put('sbom.cdx.json', `${JSON.stringify(billOfMaterials(libraries), null, 2)}\n`);

/** Re-exports the CommonJS file, so that `import` and `require` return the same classes. */
function asModule(name) {
  return `export { ${node.exportsOf[name].join(', ')} } from './${name}.cjs';\n`;
}

function put(name, contents) {
  const path = join(FOLDER, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, contents);
}
