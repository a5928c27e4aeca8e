import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import {
  assertInternal,
  isInside,
  readSources,
  shortNamesOf,
  withShortNames,
} from './package/internal-names.mjs';
import { root } from './tree.mjs';

const INSIDE = '/packages/rooms/src/client/session/probe.ts';
const OWN = [INSIDE, 'export class Probe { sweep() {} }'];

it('shortens a member wherever it is declared, set or read, but no variable', () => {
  const code = 'const { sweep = 1 } = a?.sweep; b = { sweep, [sweep]: "é", sweep() {} };';
  expect(withShortNames(code, new Map([['sweep', 'e']]))).toBe(
    'const { e: sweep = 1 } = a?.e; b = { e: sweep, [sweep]: "é", e() {} };',
  );
});

it('drops the declaration of a field only if it does nothing', () => {
  const rest = 'a; #b; c = 1; override d; e!: 1; }';
  expect(withShortNames(`class A { ${rest}`, new Map())).toBe(`class A { declare ${rest}`);
});

it('keeps every name that may be seen from outside', () => {
  const members = 'sweep; sent; named; quoted; saved; mixed; toJSON() {} onabort; __v_skip;';
  const names = shortNamesOf([
    [INSIDE, `class Probe { ${members} }`],
    ['/packages/rooms/src/client/link.ts', 'interface Update { sent(): void }'],
    [INSIDE, '"named" in probe; probe[`quoted`]; post({ undeclared: 1 });'],
    [INSIDE, 'type Head = { saved: 1 }; interface Options { mixed: 1; onabort?: () => void }'],
  ]);
  expect([...names.keys()]).toEqual(['sweep']);
});

it('fails the build if a class with a short name has become public', () => {
  const check = (types) => () => assertInternal(shortNamesOf([OWN]), [OWN], [types]);
  expect(check('declare class Probe$1 { sweep(): void }')).toThrow('Probe.sweep is public');
  expect(check('declare class Other { sweep(): void }')).not.toThrow();
});

it('renames nothing that the code around the client needs, according to the compiler', () => {
  const copy = mkdtempSync(join(root, '.cache/renamed-'));
  onTestFinished(() => rmSync(copy, { recursive: true }));
  const filter = (path) => !/\bdist$|\.test\.ts$/.test(path);
  for (const folder of ['packages', 'node_modules/@odradek'])
    cpSync(join(root, folder), join(copy, folder), {
      recursive: true,
      verbatimSymlinks: true,
      filter,
    });
  const sources = readSources();
  const names = shortNamesOf(sources);
  for (const [path, code] of sources)
    if (isInside(path)) writeFileSync(join(copy, path), withShortNames(code, names));
  const project = {
    extends: join(root, 'tsconfig.web.json'),
    compilerOptions: { composite: false, emitDeclarationOnly: false, noEmit: true },
    include: ['actors', 'react', 'rooms', 'state', 'web', 'yjs']
      .map((name) => `packages/${name}/src`)
      .concat('packages/compression/src/**/*.d.ts'),
    exclude: ['**/*.testing.ts', '**/testing', 'packages/rooms/src/store'],
  };
  writeFileSync(join(copy, 'tsconfig.json'), JSON.stringify(project));
  const compiler = join(root, 'node_modules/typescript/bin/tsc');
  const { stdout, status } = spawnSync(process.execPath, [compiler], {
    cwd: copy,
    encoding: 'utf8',
  });
  expect(stdout).toBe('');
  expect(status).toBe(0);
}, 120_000);
