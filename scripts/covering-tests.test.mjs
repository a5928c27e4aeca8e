/** Tests how `npm run check` chooses the tests for a change, with the imports of this checkout. */
import { expect, it } from 'vitest';
import { areas } from './check/areas.mjs';
import { SYSTEM_FOLDERS, countByFolder, coveringTests, isTest } from './check/covering-tests.mjs';
import { readImports } from './check/imports.mjs';
import { NEARBY_TESTS, SLOW_TESTS, expressionOf, slowAmong } from './check/slow-tests.mjs';

const imports = readImports();
const tests = [...imports.keys()].filter(isTest);
const testsIn = (folder) => tests.filter((path) => path.startsWith(`${folder}/`));

function covering(...changed) {
  const changedAreas = areas().filter(({ folder }) => changed[0].startsWith(`${folder}/`));
  return coveringTests(imports, changedAreas, changed);
}

it.each([
  ['packages/rooms/package.json', 'packages/simulator/src/rooms'],
  ['packages/rooms/src/server/room-server.ts', 'packages/simulator/src/rooms'],
  ['packages/rooms/src/deleted.ts', 'packages/simulator/src/rooms'],
  ['packages/actors/package.json', 'packages/simulator/src/actors'],
  ['packages/broker/package.json', 'packages/simulator/src/actors'],
  ['packages/client/src/cluster/cluster.ts', 'packages/simulator/src/actors'],
])('after a change of %s, runs all of %s', (changed, folder) => {
  expect(testsIn(folder)).not.toEqual([]);
  expect(covering(changed).direct).toEqual(expect.arrayContaining(testsIn(folder)));
});

it('runs no tests of other packages that do not load the change', () => {
  expect(covering('packages/rooms/src/app/define-app.test.ts')).toEqual({
    direct: [],
    indirect: [],
    system: [],
  });
  expect(covering('packages/storage/src/opfs/opfs-volume.ts').direct).toEqual([]);
});

it('lists the covering tests that it does not run', () => {
  const ofProtocol = covering('packages/protocol/src/bytes/reader.ts');
  expect(ofProtocol.direct).toEqual([]);
  const listed = countByFolder(ofProtocol.indirect);
  expect(listed).toMatch(/(^|, )packages\/broker \(\d+\), /);
  const counts = listed.match(/\d+(?=\))/g).map(Number);
  expect(counts).toEqual(counts.toSorted((one, other) => other - one));
  expect(covering('packages/rooms/src/entry.ts').system).toEqual(
    expect.arrayContaining(testsIn('test/rooms')),
  );
});

it('knows system tests for each package that has no unit tests', () => {
  const untested = areas().filter(
    (area) => testsIn(area.folder).length + coveringTests(imports, [area], []).system.length === 0,
  );
  expect(untested).toEqual([]);
});

it('names only tests that exist in its tables', () => {
  const folders = Object.entries(SYSTEM_FOLDERS).flat(2);
  expect(folders.filter((folder) => testsIn(folder).length === 0)).toEqual([]);
  const isUnused = (pattern) => !tests.some((test) => expressionOf(pattern).test(test));
  expect([...SLOW_TESTS, ...NEARBY_TESTS].filter(isUnused)).toEqual([]);
});

it('skips a test of some seconds unless its folder has changed', () => {
  const [slow, nearby] = ['simulator/src/simulation', 'broker/src/mirror/mirror'].map(
    (name) => `packages/${name}.test.ts`,
  );
  expect(slowAmong([slow, nearby], [])).toEqual([slow, nearby]);
  expect(slowAmong([slow, nearby], [slow, nearby])).toEqual([slow]);
});
