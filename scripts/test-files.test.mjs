/** Tests that each test file of the repository belongs to either `npm test` or `npm run test:system`. */
import { execFileSync } from 'node:child_process';
import { join, relative } from 'node:path';
import { expect, it } from 'vitest';
import { BROWSER_JOURNEYS, JOURNEYS, PROJECTS, WITH_LONE_TESTS } from './suites.mjs';
import { filesBelow, packageFolders, root } from './tree.mjs';

const nameOf = (path) => relative(root, path).replaceAll('\\', '/');

function filesOf(suite) {
  const projects = Object.values(PROJECTS[suite]).flatMap((names) =>
    names.map((it) => `--project=${it}`),
  );
  const output = execFileSync(
    process.execPath,
    [join(root, 'node_modules/vitest/vitest.mjs'), 'list', '--filesOnly', '--json', ...projects],
    {
      cwd: root,
      encoding: 'utf8',
      env: { ...process.env, TEST_SUITE: suite, TEST_PART: 'all', TEST_SKIP: '' },
    },
  );
  return [...new Set(JSON.parse(output).map(({ file }) => nameOf(file)))];
}

it('each test file is in exactly one suite', () => {
  const [portable, system] = [filesOf('portable'), filesOf('system')];
  const folders = ['test', 'scripts', 'demo/src'].map((it) => join(root, it));
  const written = [...folders, ...packageFolders().map((it) => join(it, 'src'))]
    .flatMap((folder) => [...filesBelow(folder)])
    .map(nameOf)
    // These programs are the input of the tests that install the package.
    .filter((path) => /\.test\.(ts|mjs)$/.test(path) && !/installations.programs/.test(path));
  expect([...portable, ...system].toSorted()).toEqual(written.toSorted());
  expect(portable).toEqual(expect.arrayContaining([...JOURNEYS, ...BROWSER_JOURNEYS]));
  expect(system).toEqual(expect.arrayContaining(WITH_LONE_TESTS));
});
