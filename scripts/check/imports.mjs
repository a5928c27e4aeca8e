// Reads which source files import which, so that `npm run check` can find the tests that load a changed file.
// All paths are relative to the root of the checkout, with forward slashes.
import { readFileSync } from 'node:fs';
import { join, posix, relative } from 'node:path';
import { NODE_ENTRIES, PAGE_ENTRIES } from '../package/entries.mjs';
import { filesBelow, root } from '../tree.mjs';
import { areas } from './areas.mjs';

/** Finds static imports and exports, dynamic imports, and the URLs of workers. Imports of types load nothing. */
const IMPORT =
  /(?:^(?:import|export) (?!type\b)(?:[\w\s,*{}$]+ from )?|\bimport\(\s*|\bnew URL\(\s*)'([^']+)'/gm;
const SOURCE = /\.(ts|mjs)$/;

/**
 * Returns the files that each source file imports. Libraries are left out.
 *
 * @returns {Map<string, string[]>}
 */
export function readImports() {
  const packages = areas().filter(({ folder }) => folder.startsWith('packages/'));
  const entries = new Map([...packages.flatMap(entriesOf), ...publishedEntries()]);
  const folders = [...packages.map(({ folder }) => `${folder}/src`), 'demo/src', 'scripts', 'test'];
  const paths = folders
    .flatMap((folder) => [...filesBelow(join(root, folder))])
    .map((path) => relative(root, path).replaceAll('\\', '/'))
    .filter((path) => SOURCE.test(path) && !path.includes('/node_modules/'));
  return new Map(paths.map((path) => [path, importsOf(path, entries)]));
}

/**
 * Returns the given files, and all files that import one of them, directly or through other files. Only files for which
 * `mayPass` is true count as a step between the two.
 *
 * @param {Map<string, string[]>} imports
 * @param {string[]} paths
 * @param {(path: string) => boolean} [mayPass]
 * @returns {Set<string>}
 */
export function withImporters(imports, paths, mayPass = () => true) {
  const importers = new Map();
  for (const [importer, imported] of imports)
    for (const path of imported) {
      if (!importers.has(path)) importers.set(path, []);
      importers.get(path).push(importer);
    }
  const given = new Set(paths);
  const found = new Set(paths);
  // The loop also visits the files that it adds.
  for (const path of found)
    if (given.has(path) || mayPass(path))
      for (const importer of importers.get(path) ?? []) found.add(importer);
  return found;
}

/** Returns pairs such as `['@odradek/rooms/client', 'packages/rooms/src/client/index.ts']`. */
function entriesOf({ folder }) {
  const { name, exports = {} } = JSON.parse(
    readFileSync(join(root, folder, 'package.json'), 'utf8'),
  );
  return Object.entries(exports).map(([entry, target]) => [
    posix.join(name, entry),
    posix.join(folder, target.default ?? target),
  ]);
}

/** Returns such pairs for the package `odradek`, as Node resolves them. */
function publishedEntries() {
  return Object.entries({ ...PAGE_ENTRIES, ...NODE_ENTRIES }).map(([name, path]) => [
    name === 'index' ? 'odradek' : `odradek/${name}`,
    path,
  ]);
}

function importsOf(path, entries) {
  const text = readFileSync(join(root, path), 'utf8');
  return Array.from(text.matchAll(IMPORT), ([, specifier]) =>
    specifier.startsWith('.') ? posix.join(posix.dirname(path), specifier) : entries.get(specifier),
  ).filter((imported) => imported !== undefined);
}
