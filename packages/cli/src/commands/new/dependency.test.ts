import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { sourceNamed, sourceOf, writeManifest } from './dependency.ts';

it.each([
  ['odradek.tgz', resolve('/a/odradek.tgz')],
  ['file:../odradek', resolve('/odradek')],
  ['./odradek', resolve('/a/odradek')],
  ['b/c/odradek', resolve('/a/b/c/odradek')],
  ['~/odradek', join(homedir(), 'odradek')],
  ['git+file:///odradek#main', 'git+file:///odradek#main'],
])('%s is on this machine', (named, address) => {
  expect(sourceNamed(named, '/a')).toEqual({ isLocal: true, address });
});

it.each([
  '*',
  '~0.2.0',
  'owner/odradek#a/b/c',
  'npm:@owner/odradek',
  'https://example.org/odradek.tgz',
])('%s resolves anywhere', (address) => {
  expect(sourceNamed(address, '/a')).toEqual({ isLocal: false, address });
});

it('an installed package is its own source, unless an app can get it elsewhere', () => {
  const folder = mkdtempSync(join(tmpdir(), 'odradek-dependency-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const own = join(folder, 'node_modules/odradek');
  mkdirSync(own, { recursive: true });
  for (const odradek of [
    undefined,
    'file:gone.tgz',
    'file:..',
    'git+file:///odradek',
    'workspace:*',
  ]) {
    writeManifest(folder, { dependencies: { odradek } });
    expect(sourceOf(own)).toEqual({ isLocal: true, address: own });
  }
  writeManifest(folder, {
    dependencies: { odradek: 'git+https://ann:secret@example.org/odradek' },
  });
  expect(sourceOf(own)).toEqual({ isLocal: false, address: 'git+https://example.org/odradek' });
});
