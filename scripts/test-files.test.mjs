/** Tests that `npm test` runs every test file of the repository. */
import { execFileSync } from 'node:child_process';
import { join, relative } from 'node:path';
import { expect, it } from 'vitest';
import { PROJECTS } from './test-projects.mjs';
import { filesBelow, packageFolders, root } from './tree.mjs';

function listedFiles() {
  const projects = Object.values(PROJECTS).flatMap((names) => names.map((it) => `--project=${it}`));
  const output = execFileSync(
    process.execPath,
    [join(root, 'node_modules/vitest/vitest.mjs'), 'list', '--filesOnly', '--json', ...projects],
    {
      cwd: root,
      encoding: 'utf8',
      env: { ...process.env, TEST_PART: 'all', TEST_SKIP: '' },
    },
  );
  return JSON.parse(output)
    .map(({ file, projectName }) => [relative(root, file), projectName])
    .sort();
}

it('no test file is left out', () => {
  const listed = listedFiles();
  const folders = ['test', 'scripts', 'demo/src'].map((it) => join(root, it));
  const written = [...folders, ...packageFolders().map((it) => join(it, 'src'))]
    .flatMap((folder) => [...filesBelow(folder)])
    .map((path) => relative(root, path))
    // These programs are the input of the tests that install the package.
    .filter((path) => /\.test\.(ts|mjs)$/.test(path) && !/installations.programs/.test(path));
  expect(new Set(listed.map(([file]) => file))).toEqual(new Set(written));
});
