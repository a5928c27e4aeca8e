/** Tests `DeferredFolder`, which delays creating the folder of a new log until the log writes its first file. */
import { seededRandom } from '@odradek/ports/testing';
import { createMemoryVolume, type MemoryVolume } from '@odradek/storage/memory';
import { describe, expect, it } from 'vitest';
import { decodePartitionMetadata } from './checkpoints.ts';
import { DeferredFolder } from './deferred-folder.ts';
import { TOPIC_ID, append, openLog, readAll, turns, valuesOf } from './testing/fixture.ts';

const random = seededRandom(3);
const METADATA = 'words-0/partition.metadata';
const deferred = { random, defersFolder: true, files: [] };

const namesIn = async (volume: MemoryVolume): Promise<string[]> =>
  (await volume.list('')).map(({ name }) => name);

describe('a log with a deferred folder', () => {
  it('has no files while it is empty', async () => {
    const volume = createMemoryVolume({ random });
    const log = await openLog(volume, deferred);
    expect(valuesOf(await readAll(log))).toEqual([]);
    await log.flush();
    await log.close({ clean: true });
    expect(await namesIn(volume)).toEqual([]);
  });

  it('creates no other file before the topic id is durable', async () => {
    const volume = createMemoryVolume({ random });
    const log = await openLog(volume, deferred);
    const release = volume.disk.hold('replace', METADATA);
    append(log, ['one']);
    await turns();
    expect([...volume.disk.files.keys()]).toEqual([]);
    expect(log.flushedOffset).toBe(0);
    release();
    await log.flush();
    volume.crash('lost');
    const restarted = volume.disk.mount();
    expect(decodePartitionMetadata((await restarted.readSmall(METADATA))!)).toBe(TOPIC_ID);
    expect(valuesOf(await readAll(await openLog(restarted, { random })))).toEqual(['one']);
  });

  it('fails without acknowledging a record if the folder cannot be created', async () => {
    const volume = createMemoryVolume({ random, capacityBytes: 0 });
    const log = await openLog(volume, deferred);
    append(log, ['one']);
    await expect(log.flush()).rejects.toMatchObject({ kind: 'full' });
    expect(log.flushedOffset).toBe(0);
    expect(await namesIn(volume)).toEqual([]);
  });

  it('leaves no files if it is deleted while the folder is being created', async () => {
    const volume = createMemoryVolume({ random });
    const log = await openLog(volume, deferred);
    const release = volume.disk.hold('replace', METADATA);
    append(log, ['one']);
    await turns();
    const deleted = log.delete();
    await turns();
    release();
    await deleted;
    await turns();
    expect(await namesIn(volume)).toEqual([]);
  });
});

describe('a deferred folder', () => {
  it('keeps the order of calls, and tries again after a failure', async () => {
    const volume = createMemoryVolume({ random, capacityBytes: 0 });
    const folder = new DeferredFolder(volume, 'words-0', TOPIC_ID);
    const bytes = Uint8Array.of(1);
    await expect(folder.replace('words-0/a', bytes)).rejects.toMatchObject({ kind: 'full' });
    volume.disk.capacityBytes = Infinity;
    const [, read] = await Promise.all([
      folder.replace('words-0/a', bytes),
      folder.readSmall('words-0/a'),
      folder.remove('words-0/a'),
    ]);
    expect(read).toEqual(bytes);
    expect(await namesIn(volume)).toEqual([METADATA]);
  });
});
