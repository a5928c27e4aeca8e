// Defines the paths of folders and files in the checkout, and finds out whether the build is up to date. This file uses
// only built-in modules of Node, because setup.mjs imports it before packages are installed.
import { readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = dirname(dirname(fileURLToPath(import.meta.url)));
export const distFolder = join(root, 'packages/cli/dist');
export const entryFile = join(distFolder, 'odradek.cjs');
/** The client's bundles for pages. */
export const webDistFolder = join(root, 'packages/web/dist');
export const consoleFolder = join(root, 'packages/console');
/** The console in the form that the broker serves. */
export const consoleDistFolder = join(consoleFolder, 'dist');
export const zstdWasmFile = 'node_modules/@bokuweb/zstd-wasm/dist/web/zstd.wasm';
/** V8's code cache, which belongs to one version of Node. */
export const cacheFile = join(distFolder, `odradek-${process.version}-${process.arch}.cache`);

/** Files outside of the src folders that the build of the command and of the console depends on. */
const BUILD_FILES = [
  'package-lock.json',
  'packages/console/icon.svg',
  'packages/console/index.html',
  'packages/console/page.css',
  'scripts/build-console.mjs',
  'scripts/build-output.mjs',
  'scripts/build.mjs',
  'scripts/console-bundle.mjs',
  'scripts/esbuild-chunks.mjs',
  'scripts/warm-up.cjs',
];

export const packageFolders = () =>
  readdirSync(join(root, 'packages'), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map((entry) => join(root, 'packages', entry.name));

/** Yields every file below `folder`, depth first and sorted. */
export function* filesBelow(folder) {
  for (const entry of entriesOf(folder)) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) yield* filesBelow(path);
    else yield path;
  }
}

/**
 * True if a source, a manifest or the build scripts are newer than the build. A removed file changes the time of its
 * folder.
 */
export function buildIsStale() {
  // Each build sets the modification time of its last file to the time at which the build started.
  const built = [entryFile, join(consoleDistFolder, 'index.html')].map((path) => modifiedMs(path));
  if (built.includes(undefined) || modifiedMs(cacheFile) === undefined) return true;
  const builtMs = Math.min(...built);
  const isNewer = (path) => (modifiedMs(path) ?? 0) > builtMs;
  if (BUILD_FILES.some((name) => isNewer(join(root, name)))) return true;
  return packageFolders().some(
    (folder) => isNewer(join(folder, 'package.json')) || hasNewer(join(folder, 'src'), isNewer),
  );
}

function hasNewer(folder, isNewer) {
  if (isNewer(folder)) return true;
  return entriesOf(folder).some((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return hasNewer(path, isNewer);
    return !entry.name.endsWith('.test.ts') && isNewer(path);
  });
}

function entriesOf(folder) {
  try {
    return readdirSync(folder, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
  } catch (error) {
    if (error.code === 'ENOENT') return [];
    throw error;
  }
}

/** Undefined if the file does not exist. */
export const modifiedMs = (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs;
