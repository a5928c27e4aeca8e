import { expect, it } from 'vitest';
import { neededBy, refuseUnlocked, type LockedPackages } from './locked.ts';

const LOCKED: LockedPackages = {
  'node_modules/a': {
    version: '1.0.0',
    dependencies: { b: '2' },
    peerDependencies: { peer: '1', optional: '1' },
    peerDependenciesMeta: { optional: { optional: true } },
  },
  'node_modules/a/node_modules/b': { version: '2.0.0', dependencies: { a: '1', '@c/d': '1' } },
  'node_modules/b': { version: '1.0.0' },
  'node_modules/@c/d': { version: '1.0.0' },
  'node_modules/optional': { version: '1.0.0' },
  'node_modules/peer': { version: '1.0.0' },
};

it('locks what a project needs, and nothing else', () => {
  expect(Object.keys(neededBy({ devDependencies: { a: '1' } }, LOCKED)).toSorted()).toEqual([
    '',
    'node_modules/@c/d',
    'node_modules/a',
    'node_modules/a/node_modules/b',
    'node_modules/peer',
  ]);
});

it.each(['node_modules/b', 'node_modules/new'])(
  'refuses a version of %s that npm has chosen',
  (path) => {
    expect(() => refuseUnlocked({ ...LOCKED, [path]: { version: '1.0.1' } }, LOCKED)).toThrow(
      `lacks ${path}@1.0.1. `,
    );
  },
);
