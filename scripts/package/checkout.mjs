// Lets programs in this checkout import the package `odradek` without a build. This module fills dist/ with small
// files that re-export the source code, so an import always gets the current code.
//
// This module is called during `npm install` (by prepare.mjs) and by scripts/setup.mjs. Because setup.mjs runs before
// any dependency is installed, this module must use only Node's built-in modules.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from '../tree.mjs';
import { NODE_ENTRIES, PAGE_ENTRIES } from './entries.mjs';

const FOLDER = join(root, 'dist');

export function referToSources() {
  const files = [
    ...Object.entries(NODE_ENTRIES).flatMap(([name, source]) => [
      [`lib/node/${name}.mjs`, `export * from '../../../${source}';\n`],
      [`lib/node/${name}.cjs`, `module.exports = require('../../../${source}');\n`],
      ...typesOf(name, source),
    ]),
    ...Object.entries(PAGE_ENTRIES).flatMap(([name, source]) => [
      [`lib/page/${name}.js`, `export * from '../../../${source}';\n`],
      ...typesOf(`page-${name}`, source),
    ]),
  ];
  if (files.every(([name, text]) => isUnchanged(join(FOLDER, name), text))) return;
  rmSync(FOLDER, { recursive: true, force: true });
  for (const [name, text] of files) {
    mkdirSync(dirname(join(FOLDER, name)), { recursive: true });
    writeFileSync(join(FOLDER, name), text);
  }
}

const typesOf = (name, source) =>
  ['ts', 'mts'].map((ending) => [
    `types/${name}.d.${ending}`,
    `export * from '../../${source}';\n`,
  ]);

function isUnchanged(path, text) {
  try {
    return readFileSync(path, 'utf8') === text;
  } catch {
    return false;
  }
}
