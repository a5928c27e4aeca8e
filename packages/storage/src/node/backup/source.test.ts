/** Tests that the snapshot of a folder in use does not change, whatever its owner does afterwards. */
import { mkdtemp, readFile, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { openNodeVolume } from '../index.ts';
import { REQUEST, REQUEST_SILENT_SECONDS_MAX } from '../snapshot/names.ts';
import { SnapshotKeeper } from '../snapshot/snapshot-keeper.ts';
import { openSource } from './source.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
let root: string;
let directory: string;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'odradek-snapshot-'));
  directory = join(root, 'data');
});
afterEach(() => rm(root, { recursive: true, force: true }));

it('a snapshot keeps its bytes while files are appended to, truncated, replaced and removed', async () => {
  const volume = await openNodeVolume({ directory, snapshotWarning: 'take care' });
  const names = ['a/appended', 'a/truncated', 'b/recreated', 'removed', 'replaced'];
  for (const name of names) await volume.replace(name, bytes(`old ${name}`));
  const source = await openSource(directory);
  await expect(openSource(directory)).rejects.toThrow('another backup');
  await volume.remove('removed');
  await volume.remove('b/recreated');
  await volume.replace('replaced', bytes('new'));
  for (const name of names.slice(0, 3)) {
    const file = await volume.open(name);
    await file.append([bytes('new')]);
    if (name !== 'a/appended') await file.truncate(0);
    await file.append([bytes('newer bytes than there were before')]);
  }
  expect(source.warning).toBe('take care');
  expect(source.files.map(({ name }) => name).sort()).toEqual(names);
  for (const [index, { name }] of source.files.entries()) {
    await source.copy(index, join(root, name));
    expect(await readFile(join(root, name), 'utf8')).toBe(`old ${name}`);
  }
  await source.close();
  await volume.close();
});

it('a snapshot ends when the next owner opens the folder', async () => {
  const first = await openNodeVolume({ directory });
  await first.replace('file', bytes('old'));
  const source = await openSource(directory);
  await first.close();
  const second = await openNodeVolume({ directory });
  await expect(source.copy(0, join(root, 'copy'))).rejects.toThrow('given up the snapshot');
  await source.close();
  await second.close();
});

it('the owner removes the snapshot of a reader that has fallen silent', async () => {
  await writeFile(join(root, 'file'), 'bytes');
  await writeFile(join(root, REQUEST), '0123456789abcdef');
  const keeper = new SnapshotKeeper(root, 'lock', undefined);
  for (let second = 0; second <= REQUEST_SILENT_SECONDS_MAX; second++) await keeper.look();
  expect(await readdir(root)).toHaveLength(3);
  await keeper.look();
  expect(await readdir(root)).toEqual(['file']);
});
