// Tests that the linter enforces the table of imports, with files that break it in each way.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { PACKAGES } from './imports/table.mjs';
import { root } from './tree.mjs';

const value = (from) => `export { x } from '${from}';`;
const type = (from) => `import type { X } from '${from}';\nexport type Y = X;`;

const REFUSED = [
  ['protocol', value('@odradek/ports')],
  ['protocol', value('xstate')],
  ['quorum', value('@odradek/log')],
  ['quorum', type('@odradek/replication')],
  ['rooms', "import { x } from '@odradek/broker';\nexport const y = x;"],
  ['rooms', "export * from '@odradek/broker/gateway';"],
  ['rooms', "export const y = import('@odradek/broker');"],
  ['rooms', "export type Y = import('@odradek/broker').X;"],
  ['rooms', value('@odradek/client-of-another-name')],
  ['rooms', value('../../client/src/index.ts')],
  ['rooms', value('node:fs')],
  ['rooms', value('fs')],
  ['simulator', value('@odradek/storage/node')],
  ['without-a-row', value('./x.ts')],
  ['coordinator/shards', value('../groups/x.ts')],
  ['coordinator/groups', value('../index.ts')],
  ['coordinator/groups', value('../transactions/x.ts')],
  ['coordinator/share-groups', value('../consumer-groups/x.ts')],
  ['coordinator/consumer-groups', value('../share-groups/x.ts')],
  ['broker/a-new-folder', type('../parts/catalog.ts')],
  ['broker/fetch', value('@odradek/coordinator/groups')],
  ['broker/parts/links', value('@odradek/coordinator')],
  ['broker/parts/groups', value('../share-groups/index.ts')],
  ['broker/gateway', value('../parts/groups/services.ts')],
  ...['Date.now()', 'Math.random()', 'setTimeout(() => {}, 1)'].flatMap((code) =>
    ['log', 'broker', 'rooms', 'simulator'].map((name) => [name, `export const y = ${code};`]),
  ),
];
const ALLOWED = [
  ...Object.entries(PACKAGES).flatMap(([name, { imports }]) =>
    imports.map((other) => [name, value(`@odradek/${other}`)]),
  ),
  ['quorum', type('@odradek/log')],
  ['rooms', value('@odradek/client/errors')],
  ['protocol', value('../x.ts')],
  ['storage', value('node:fs')],
  ['storage', 'export const y = Date.now();'],
  ['coordinator/groups', type('../transactions/x.ts')],
  ['coordinator/share-groups', value('../groups/x.ts')],
  ['broker/fetch', value('../parts/keys.ts')],
  ['broker/gateway', value('../parts/groups/index.ts')],
];

let folder;
let output;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'odradek-lint-'));
  for (const name of ['.oxlintrc.json', 'scripts/imports'])
    cpSync(join(root, name), join(folder, name), { recursive: true });
  for (const [kind, cases] of Object.entries({ refused: REFUSED, allowed: ALLOWED }))
    for (const [at, [place, code]] of cases.entries()) {
      const [name, ...below] = place.split('/');
      const parent = name === 'demo' ? '' : 'packages';
      const path = join(folder, parent, name, 'src', ...below, `${kind}-${at}.ts`);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, code);
    }
  const oxlint = join(root, 'node_modules/oxlint/bin/oxlint');
  const options = { cwd: folder, encoding: 'utf8' };
  output = spawnSync(process.execPath, [oxlint, '--format=unix'], options).stdout;
});
afterAll(() => rmSync(folder, { recursive: true }));

const isReported = (name) =>
  new RegExp(`${name}\\.ts:.*(odradek\\(imports\\)|no-restricted)`).test(output);

it('refuses what the table forbids, and clocks and randomness in domain packages', () => {
  expect(REFUSED.filter((_, at) => !isReported(`refused-${at}`))).toEqual([]);
});

it('accepts what the table allows', () => {
  expect(ALLOWED.filter((_, at) => isReported(`allowed-${at}`))).toEqual([]);
});
