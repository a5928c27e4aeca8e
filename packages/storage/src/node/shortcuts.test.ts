/**
 * Shortcuts (shortcuts.ts) are synchronous fast paths for small file operations. These tests check that a volume (a
 * broker's file storage) gives the same results with and without the shortcuts.
 */
import * as nodeFs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Volume } from '@odradek/ports';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openNodeVolume } from './index.ts';
import { refusingFs } from './refusing-fs.testing.ts';

const bytesOf = (length: number): Uint8Array => Uint8Array.from({ length }, (_, at) => at % 251);

// `refusingFs` has no synchronous functions, so a volume takes no shortcuts with it.
describe.each([
  ['with shortcuts', () => nodeFs],
  ['without shortcuts', () => refusingFs().fs],
])('a volume %s', (_, fsOf) => {
  let directory: string;
  let volume: Volume;

  beforeEach(async () => {
    directory = nodeFs.mkdtempSync(join(tmpdir(), 'odradek-shortcuts-'));
    volume = await openNodeVolume({ directory, fs: fsOf() });
  });

  afterEach(async () => {
    await volume.close();
    nodeFs.rmSync(directory, { recursive: true });
  });

  it.each([0, 1, 4095, 4096, 4097])('reads a file of %i bytes and its end', async (length) => {
    const bytes = bytesOf(length);
    await volume.replace('a/file', bytes);
    await volume.replace('a/other', new Uint8Array(100).fill(7));
    const [whole, end] = [await volume.readSmall('a/file'), await volume.readEnd!('a/file', 10)];
    await volume.readSmall('a/other');
    expect(whole).toEqual(bytes);
    expect(end).toEqual(bytes.slice(-10));
  });

  it('reads what an earlier replace writes, even if the caller does not wait for it', async () => {
    await volume.replace('file', bytesOf(1));
    const replaced = volume.replace('file', bytesOf(2));
    expect(await volume.readSmall('file')).toEqual(bytesOf(2));
    await replaced;
  });

  it('takes neither a missing file nor a folder for a file', async () => {
    await volume.replace('a/file', bytesOf(1));
    expect(await volume.readSmall('b/file')).toBeUndefined();
    expect(await volume.readSmall('a')).toBeUndefined();
    await expect(volume.open('a')).rejects.toMatchObject({ name: 'VolumeError' });
  });

  it('opens an existing file at its end, and creates a missing one', async () => {
    await volume.replace('a/old', bytesOf(5));
    const [old, fresh] = [await volume.open('a/old'), await volume.open('b/new')];
    await old.append([bytesOf(2)]);
    expect([old.sizeBytes, fresh.sizeBytes]).toEqual([7, 0]);
    expect(nodeFs.statSync(join(directory, 'a/old')).size).toBe(7);
  });

  it('lists small, large and nested folders, without links and invalid names', async () => {
    const large = Array.from({ length: 40 }, (_, n) => `large/${n + 10}`);
    const names = [...large, 'nested/in/file', 'nested/top', 'small/one', 'small/two'];
    for (const name of [...names, 'small/not valid']) {
      nodeFs.mkdirSync(join(directory, name, '..'), { recursive: true });
      nodeFs.writeFileSync(join(directory, name), name);
    }
    nodeFs.symlinkSync('top', join(directory, 'nested/link'));
    expect(await volume.list('')).toEqual(names.map((name) => ({ name, sizeBytes: name.length })));
    expect(await volume.list('small/t')).toEqual([{ name: 'small/two', sizeBytes: 9 }]);
    expect(await volume.list('missing/')).toEqual([]);
    expect(await volume.list('small/one/')).toEqual([]);
  });
});
