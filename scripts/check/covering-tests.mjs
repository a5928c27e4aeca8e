// Finds the tests that cover a change, but lie outside the changed packages. For example, most tests of rooms need a
// simulated cluster, so they lie in packages/simulator.
import { withImporters } from './imports.mjs';

/** Nearly every test uses these packages, so to run their users would be to run everything. */
const USED_BY_ALL = ['packages/protocol', 'packages/ports'];
/** Its tests need a browser, which a change in another package should not require. */
const IN_BROWSER = 'packages/web/';
/**
 * Many system tests start the built command or a page, so their imports do not show what they cover. A folder in test/
 * covers the package of the same name. This table has the other folders.
 */
export const SYSTEM_FOLDERS = {
  'packages/broker': ['test/cluster', 'test/crash', 'test/faults'],
  'packages/cli': ['test/command'],
  'packages/http': ['test/streams'],
  'packages/web': ['test/browser', 'test/page'],
  demo: ['test/page'],
};

export const isTest = (path) => /\.test\.(ts|mjs)$/.test(path);
const isIn = (folder) => (path) => path.startsWith(`${folder}/`);
/** Code that sets up tests. test/support is left out, because it imports most packages for every system test. */
const isTestSupport = (path) =>
  /\/testing[/.]|^packages\/simulator\/|^test\/(?!support\/)/.test(path);

/**
 * A test covers a change if it loads a changed file. It is a direct test if it also imports the changed package itself,
 * in its own file or in the code that sets it up, and not only through another package.
 *
 * @param {Map<string, string[]>} imports - the result of `readImports`
 * @param {{ name: string, folder: string }[]} areas - the changed packages
 * @param {string[]} changedPaths - Without a file of a package, all its files count as changed.
 * @returns {{ direct: string[], indirect: string[], system: string[] }} the direct unit tests that are worth running at
 *   once, the other unit tests, and the direct tests in test/
 */
export function coveringTests(imports, areas, changedPaths) {
  const paths = [...imports.keys()];
  const covering = new Set();
  const direct = new Set();
  const system = new Set();
  for (const { name, folder } of areas) {
    const files = paths.filter(isIn(folder));
    const changed = changedSources(files, changedPaths.filter(isIn(folder)));
    if (changed.every(isTest)) continue;
    const loading = [...withImporters(imports, changed)].filter(isTest);
    const users = withImporters(imports, files, isTestSupport);
    for (const test of loading) {
      if (!isIn('test')(test)) covering.add(test);
      if (!users.has(test) || USED_BY_ALL.includes(folder)) continue;
      if (isIn('test')(test)) system.add(test);
      else if (!test.startsWith(IN_BROWSER)) direct.add(test);
    }
    for (const other of [`test/${name}`, ...(SYSTEM_FOLDERS[folder] ?? [])])
      for (const test of paths.filter(isIn(other)).filter(isTest)) system.add(test);
  }
  const outside = [...covering].filter((test) => !areas.some(({ folder }) => isIn(folder)(test)));
  return {
    direct: outside.filter((test) => direct.has(test)).toSorted(),
    indirect: outside.filter((test) => !direct.has(test)).toSorted(),
    system: [...system].toSorted(),
  };
}

/** Imports do not show who depends on a manifest or on a deleted file, so such a change stands for the whole package. */
function changedSources(files, changed) {
  return changed.length > 0 && changed.every((path) => files.includes(path)) ? changed : files;
}

/** Returns a text such as "test/rooms (40), test/edge (9)", with the folder that has the most files first. */
export function countByFolder(paths) {
  const counts = new Map();
  for (const path of paths) {
    const folder = path.split('/', isIn('packages')(path) || isIn('test')(path) ? 2 : 1).join('/');
    counts.set(folder, (counts.get(folder) ?? 0) + 1);
  }
  return [...counts]
    .toSorted(([, a], [, b]) => b - a)
    .map(([folder, count]) => `${folder} (${count})`)
    .join(', ');
}
