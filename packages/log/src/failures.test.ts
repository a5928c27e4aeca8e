/**
 * Tests how a log behaves when the disk fails, when files are damaged, and when callers ignore backpressure. Each
 * failure must cause a clear error, and the log must not lose any acknowledged record.
 */
import { describe, expect, it } from 'vitest';
import {
  BATCH_HEADER_BYTES,
  ErrorCode,
  buildBatch,
  crc32cJs,
  endTxnMarker,
} from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import { everyNth, seededRandom } from '@odradek/ports/testing';
import { MemoryDisk, createMemoryVolume } from '@odradek/storage/memory';
import type { MemoryVolume } from '@odradek/storage/memory';
import { InconsistentTopicIdError, LogCorruptError } from './errors.ts';
import { PENDING_BYTES_HARD_MAX, PENDING_BYTES_MAX, READ_SLACK_BYTES } from './limits.ts';
import { NEVER } from './log-config.ts';
import { LogResources } from './resources.ts';
import {
  EPOCH,
  HandClock,
  START_MS,
  append,
  at,
  batchOf,
  openLog,
  readAll,
  turns,
  valuesOf,
} from './testing/fixture.ts';

const random = seededRandom(8);
const LOG = 'words-0/00000000000000000000.log';
const client = { leaderEpoch: EPOCH, origin: 'client' } as const;

describe('a log whose end was cut when it was opened', () => {
  it('counts as incomplete over several restarts until it has caught up', async () => {
    const volume = createMemoryVolume({ random });
    const log = await openLog(volume, { random });
    append(log, ['one']);
    append(log, ['two']);
    await log.flush();
    expect(log.isIncomplete).toBe(false);
    await log.close({ clean: false });
    volume.disk.corrupt(LOG, volume.disk.files.get(LOG)!.sizeBytes - 1, 0x10);
    for (let start = 0; start < 2; start++) {
      const cut = await openLog(volume, { random, powerLoss: true });
      expect([cut.logEndOffset, cut.isIncomplete]).toEqual([1, true]);
      await cut.close({ clean: false });
    }
    const back = await openLog(volume, { random });
    back.completed();
    await back.close({ clean: true });
    const last = await openLog(volume, { random });
    expect(last.isIncomplete).toBe(false);
    await last.close({ clean: false });
  });
});

it('a damaged marker is found after a clean stop, although nothing else is verified then', async () => {
  const volume = createMemoryVolume({ random });
  const log = await openLog(volume, { random });
  const marker = buildBatch({
    records: [endTxnMarker('commit', 1, START_MS)],
    crc32c: crc32cJs,
    producerId: 7,
    producerEpoch: 0,
    isTransactional: true,
    isControl: true,
  });
  log.appendAsLeader(marker, { leaderEpoch: EPOCH, origin: 'coordinator' });
  await log.close({ clean: true });
  // Without a snapshot of the producers, the markers are read.
  for (const { name } of await volume.list(''))
    if (name.endsWith('.snapshot')) await volume.remove(name);
  const keyLengthAt = BATCH_HEADER_BYTES + 4;
  volume.disk.corrupt(LOG, keyLengthAt, 0x40);
  const opening = openLog(volume, { random, cleanShutdown: true });
  await expect(opening).rejects.toThrow(LogCorruptError);
  await expect(opening).rejects.toThrow(LOG);
});

describe('a disk error', () => {
  it.each([
    ['append', 'failed'],
    ['append', 'full'],
    ['sync', 'failed'],
  ] as const)(
    'during %s (%s) fails the log, and a restart finds all acknowledged records',
    async (operation, kind) => {
      const volume = createMemoryVolume({ random });
      const log = await openLog(volume, { random });
      const failures: Error[] = [];
      log.onFailed = (error) => failures.push(error);
      append(log, ['acknowledged']);
      await log.flush();
      volume.disk.failNext(operation, kind, 0, LOG);
      append(log, ['lost']);
      append(log, ['lost too']);
      await turns();
      expect(failures).toMatchObject([{ kind }]);
      expect(log.failure).toBe(failures[0]);
      expect(log.flushedOffset).toBe(1);
      expect(log.pendingBytes).toBe(0);
      expect(log.appendAsLeader(batchOf(['refused']), client)).toMatchObject({
        status: 'refused',
        errorCode: ErrorCode.KAFKA_STORAGE_ERROR,
      });
      await expect(log.flush()).rejects.toBe(failures[0]);
      await expect(log.close({ clean: true })).rejects.toBe(failures[0]);
      volume.crash('lost');
      const again = await openLog(volume.disk.mount(), { random });
      expect(valuesOf(await readAll(again))).toEqual(['acknowledged']);
      append(again, ['and on']);
      await again.flush();
    },
  );

  it('because of a full disk can be waited for, and all appended records are kept', async () => {
    const volume = createMemoryVolume({ random });
    const clock = new HandClock();
    const log = await openLog(volume, { random, clock, retriesWhenFull: true });
    const flushed: number[] = [];
    log.onFlushed = (upTo) => void flushed.push(upTo);
    append(log, ['one']);
    await log.flush();
    const release = volume.disk.hold('sync', LOG);
    append(log, ['two']);
    await turns();
    for (const operation of ['append', 'truncate', 'append'] as const)
      volume.disk.failNext(operation, 'full', 0, LOG);
    append(log, ['three']);
    await turns();
    release();
    await turns();
    append(log, ['four']);
    expect(flushed.at(-1)).toBeLessThan(3);
    expect(log.fullVolumeError).toMatchObject({ kind: 'full' });
    for (let n = 0; n < 6; n++) {
      clock.advance(1_000);
      await turns();
    }
    expect([flushed.at(-1), log.fullVolumeError, log.failure]).toEqual([4, undefined, undefined]);
    await log.close({ clean: true });
    const again = await openLog(volume, { random });
    expect(valuesOf(await readAll(again))).toEqual(['one', 'two', 'three', 'four']);
  });

  it('fails the log if the disk is full after its owner has stopped the retries', async () => {
    const volume = createMemoryVolume({ random });
    const log = await openLog(volume, { random, retriesWhenFull: true });
    volume.disk.failNext('append', 'full', 0, LOG);
    append(log, ['one']);
    await turns();
    expect(log.failure).toBeUndefined();
    log.stopRetrying();
    await turns();
    volume.disk.failNext('append', 'full', 0, LOG);
    append(log, ['two']);
    await expect(log.close({ clean: true })).rejects.toMatchObject({ kind: 'full' });
  });

  it('because of a full disk ends after a restart with more space', async () => {
    const disk = new MemoryDisk({ random, capacityBytes: 3_000 });
    let log = await openLog(disk.mount(), { random });
    let acknowledged = 0;
    log.onFlushed = (upTo) => (acknowledged = upTo);
    for (let n = 0; log.failure === undefined; n++) {
      append(log, [`word-${n}`]);
      await turns(20);
    }
    disk.crash('prefix');
    disk.capacityBytes = 1e6;
    log = await openLog(disk.mount(), { random });
    expect(acknowledged).toBeGreaterThan(10);
    expect(log.logEndOffset).toBeGreaterThanOrEqual(acknowledged);
    append(log, ['more']);
    await log.flush();
  });

  it('while a log is opened leaves no open files, so that the log can be deleted or opened again', async () => {
    let volume = createMemoryVolume({ random });
    const log = await openLog(volume, { random });
    append(log, ['one']);
    await log.flush();
    volume.crash();
    volume = volume.disk.mount();
    await volume.remove('words-0/leader-epoch-checkpoint');
    const failed = openLog(volume, { random });
    volume.disk.failNext('replace', 'full', 0, 'words-0/leader-epoch-checkpoint');
    await expect(failed).rejects.toMatchObject({ kind: 'full' });
    const again = await openLog(volume, { random });
    expect(valuesOf(await readAll(again))).toEqual(['one']);
  });

  it.each([2, 0])('during a truncation to %i leaves a log that can be deleted', async (target) => {
    const volume = createMemoryVolume({ random });
    const log = await openLog(volume, { random, config: { segmentBytes: 200 } });
    for (let n = 0; n < 12; n++) append(log, [`${n}`]);
    await log.flush();
    await readAll(log);
    volume.disk.failNext('remove', 'failed', 0, 'words-0/0000000000000000001');
    await expect(log.truncateTo(at(target))).rejects.toMatchObject({ kind: 'failed' });
    await log.delete();
    expect(await volume.list('')).toEqual([]);
  });

  it('while an index is saved fails the log, because the recovery point could never pass that segment', async () => {
    const volume = createMemoryVolume({ random });
    const log = await openLog(volume, { random, config: { segmentBytes: 100 } });
    volume.disk.failNext('replace', 'failed', 0, 'words-0/00000000000000000000.index');
    append(log, ['a']);
    append(log, ['b']);
    await turns();
    expect(log.failure).toMatchObject({ kind: 'failed' });
    expect(log.recoveryPoint).toBe(0);
  });
});

describe('damaged bytes', () => {
  async function threeBatches(): Promise<{ volume: MemoryVolume; size: number }> {
    const volume = createMemoryVolume({ random });
    const log = await openLog(volume, { random });
    for (const word of ['one', 'two', 'six']) append(log, [word]);
    await log.close({ clean: true });
    return { volume, size: batchOf(['one']).length };
  }

  it('with valid batches behind them are reported after an unclean stop, and nothing is cut', async () => {
    const { volume, size } = await threeBatches();
    const before = (await volume.readSmall(LOG))!;
    for (let position = 0; position < 2 * size; position++) {
      volume.disk.corrupt(LOG, position, 0x10);
      const isEpoch = position % size >= 12 && position % size < 16;
      const opened = openLog(volume, { random });
      // As in Kafka, the checksum does not cover the leader epoch. Damage is noticed only if the epoch is lower than
      // that of the previous batch.
      if (isEpoch) await opened.then((log) => log.close({ clean: false })).catch(expectDamage);
      else await expect(opened).rejects.toThrow(LogCorruptError);
      volume.disk.corrupt(LOG, position, 0x10);
      expect(await volume.readSmall(LOG)).toEqual(before);
    }
    const error = await corrupted(volume, size + 30);
    expect(error).toMatchObject({ file: LOG, position: size });
    expect(error.message).toContain('Nothing was cut');
  });

  const expectDamage = (error: unknown): void => expect(error).toBeInstanceOf(LogCorruptError);

  async function corrupted(volume: MemoryVolume, position: number): Promise<LogCorruptError> {
    volume.disk.corrupt(LOG, position, 0x10);
    try {
      await openLog(volume, { random });
    } catch (error) {
      volume.disk.corrupt(LOG, position, 0x10);
      return error as LogCorruptError;
    }
    throw new Error('the damage was not noticed');
  }

  it('in the leader epoch are found if the latest epoch is known', async () => {
    const { volume, size } = await threeBatches();
    for (const position of [12, size + 12, 2 * size + 12]) {
      volume.disk.corrupt(LOG, position, 0x10);
      const opened = openLog(volume, { random, leaderEpochMax: EPOCH });
      await expect(opened).rejects.toThrow(LogCorruptError);
      volume.disk.corrupt(LOG, position, 0x10);
    }
    const log = await openLog(volume, { random, leaderEpochMax: EPOCH });
    expect(log.logEndOffset).toBe(3);
  });

  it('in the last offset are found if no index could contain the offset', async () => {
    const { volume, size } = await threeBatches();
    for (const position of [1, 2, 3]) {
      volume.disk.corrupt(LOG, 2 * size + position, 0x10);
      await expect(openLog(volume, { random })).rejects.toThrow(LogCorruptError);
      volume.disk.corrupt(LOG, 2 * size + position, 0x10);
    }
  });

  it('do not hide where the log ends: the headers or later valid batches show it', async () => {
    const { volume, size } = await threeBatches();
    const end = { epoch: EPOCH, offset: 3 };
    // The damage is in a record, in the length, in the base offset or in the magic byte.
    for (const inBatch of [70, 10, 2, 16])
      expect((await corrupted(volume, size + inBatch)).end).toEqual(end);
    const recoveryPoint = at(3);
    volume.disk.corrupt(LOG, 2 * size + 16, 0x10);
    const opened = openLog(volume, { random, recoveryPoint });
    await expect(opened).rejects.toMatchObject({ end: undefined });
  });

  it('at the very end count as a torn write, unless the recovery point shows that they were flushed', async () => {
    const { volume, size } = await threeBatches();
    volume.disk.corrupt(LOG, 3 * size - 1, 1);
    await expect(openLog(volume, { random, recoveryPoint: at(3) })).rejects.toThrow(/flushed/);
    await expect(
      openLog(volume, { random, recoveryPoint: at(3), powerLoss: true }),
    ).rejects.toThrow(/flushed/);
    const log = await openLog(volume, { random, recoveryPoint: at(2) });
    expect(valuesOf(await readAll(log))).toEqual(['one', 'two']);
  });

  it('at the very end do not count as a torn write if only the process stopped, which leaves a prefix of a batch', async () => {
    const { volume, size } = await threeBatches();
    const before = (await volume.readSmall(LOG))!;
    for (let position = 2 * size; position < 3 * size; position++) {
      const isOffset = position < 2 * size + 8;
      const isEpoch = position >= 2 * size + 12 && position < 2 * size + 16;
      volume.disk.corrupt(LOG, position, 0x10);
      const opened = openLog(volume, { random, powerLoss: false });
      // The checksum covers neither the offset nor the epoch, and a larger value is possible.
      if (isOffset || isEpoch)
        await opened.then((log) => log.close({ clean: false })).catch(expectDamage);
      else await expect(opened).rejects.toThrow(LogCorruptError);
      volume.disk.corrupt(LOG, position, 0x10);
      expect(await volume.readSmall(LOG)).toEqual(before);
    }
    for (const left of [1, 60, 61, size - 1]) {
      await volume.replace(LOG, before.subarray(0, 2 * size + left));
      const log = await openLog(volume, { random, powerLoss: false });
      expect(valuesOf(await readAll(log))).toEqual(['one', 'two']);
      await log.close({ clean: false });
    }
  });

  it('in the checkpoint of the start offset do not remove flushed records', async () => {
    const { volume } = await threeBatches();
    const options = { random, logStartOffset: at(7) };
    await expect(openLog(volume, options)).rejects.toThrow(/log-start-offset-checkpoint/);
    const log = await openLog(volume, { random });
    expect(valuesOf(await readAll(log))).toEqual(['one', 'two', 'six']);
  });

  it('can be holes after a power loss, but only where a write was in progress', async () => {
    const { volume, size } = await threeBatches();
    volume.disk.corrupt(LOG, size + 50, 1);
    await expect(openLog(volume, { random })).rejects.toThrow(LogCorruptError);
    await expect(
      openLog(volume, { random, recoveryPoint: at(3), powerLoss: true }),
    ).rejects.toThrow(LogCorruptError);
    const log = await openLog(volume, { random, powerLoss: true });
    expect(valuesOf(await readAll(log))).toEqual(['one']);
  });

  it('after a clean stop are found when they are read', async () => {
    const { volume, size } = await threeBatches();
    // The damage is in a payload. Bytes that this log has neither written nor scanned are verified when they are read.
    volume.disk.corrupt(LOG, size + 65, 1);
    let log = await openLog(volume, { random, cleanShutdown: true });
    const options = { maxBytes: 1, atLeastOneBatch: true, below: at(3) };
    await expect(log.read(at(1), { ...options, verify: true })).rejects.toThrow(LogCorruptError);
    expect(await log.read(at(0), { ...options, maxBytes: 1e6, verify: true })).toMatchObject({
      nextOffset: 1,
    });
    await expect(log.read(at(1), options)).rejects.toThrow(LogCorruptError);
    await log.close({ clean: true });
    volume.disk.corrupt(LOG, size + 65, 1);
    // The damage is in a length. Even a clean start scans a small segment.
    volume.disk.corrupt(LOG, size + 11, 4);
    await expect(openLog(volume, { random, cleanShutdown: true })).rejects.toThrow(LogCorruptError);
    volume.disk.corrupt(LOG, size + 11, 4);
    log = await openLog(volume, { random, cleanShutdown: true });
    volume.disk.corrupt(LOG, size + 11, 4);
    await expect(log.read(at(1), options)).rejects.toThrow(LogCorruptError);
    expect(await log.read(at(0), { ...options, maxBytes: 1e6 })).toMatchObject({ nextOffset: 1 });
  });

  it('in an offset are never returned if a read ends within the next header', async () => {
    const volume = createMemoryVolume({ random });
    const config = { indexIntervalBytes: 1e6 };
    const written = await openLog(volume, { random, config });
    const sizeBytes = batchOf(['x'.repeat(6_000), 'y']).length;
    for (let n = 0; n < 6; n++) append(written, ['x'.repeat(6_000), 'y']);
    await written.close({ clean: true });
    const log = await openLog(volume, { random, config, cleanShutdown: true });
    // The batch with offsets 6 and 7 now claims offsets 7 and 8.
    volume.disk.corrupt(LOG, 3 * sizeBytes + 7, 1);
    for (const seen of [0, 30, 60]) {
      const options = { below: at(12), atLeastOneBatch: true };
      const maxBytes = 4 * sizeBytes + seen - READ_SLACK_BYTES;
      expect(await log.read(at(4), { ...options, maxBytes })).toMatchObject({ nextOffset: 6 });
      await expect(log.read(at(6), { ...options, maxBytes })).rejects.toThrow(LogCorruptError);
    }
  });

  it('in an offset do not count as a torn write after a power loss', async () => {
    const { volume } = await threeBatches();
    const second = batchOf(['one']).length;
    // The offset is now far higher than any that was written.
    volume.disk.corrupt(LOG, second + 6, 0x40);
    await expect(openLog(volume, { random, powerLoss: true })).rejects.toMatchObject({
      message: expect.stringContaining('its offset or that of the batch before it is wrong'),
      end: { epoch: EPOCH, offset: 3 },
    });
  });

  it('in the last offset, or a file that ends too early between two batches, are found after a clean stop', async () => {
    const volume = createMemoryVolume({ random });
    const written = await openLog(volume, { random });
    for (const word of ['one', 'two', 'three']) append(written, [word]);
    await written.close({ clean: true });
    const { recoveryPoint } = written;
    const options = { random, cleanShutdown: true, recoveryPoint };
    const last = volume.disk.files.get(LOG)!.sizeBytes - batchOf(['three']).length;
    volume.disk.corrupt(LOG, last + 7, 4);
    await expect(openLog(volume, options)).rejects.toMatchObject({
      message: expect.stringContaining('ends at offset 7, but ended at 3'),
      end: { epoch: EPOCH, offset: 3 },
    });
    volume.disk.corrupt(LOG, last + 7, 4);
    const whole = await openLog(volume, options);
    expect(valuesOf(await readAll(whole))).toEqual(['one', 'two', 'three']);
    await whole.close({ clean: true });
    const file = await volume.open(LOG);
    await file.truncate(last);
    await file.close();
    await expect(openLog(volume, options)).rejects.toThrow('ends at offset 2, but ended at 3');
  });

  it('can also be missing at the end of a large file, which is found after a clean stop', async () => {
    const volume = createMemoryVolume({ random });
    const written = await openLog(volume, { random });
    for (let n = 0; n < 20; n++) append(written, ['x'.repeat(5_000)]);
    await written.close({ clean: true });
    const { recoveryPoint } = written;
    const file = await volume.open(LOG);
    // The index contains positions that no longer exist.
    await file.truncate(15 * batchOf(['x'.repeat(5_000)]).length);
    await file.close();
    await expect(openLog(volume, { random, cleanShutdown: true, recoveryPoint })).rejects.toThrow(
      'ends at offset 15, but ended at 20',
    );
  });

  it('in an offset are never returned, for any start offset and size of a read', async () => {
    const volume = createMemoryVolume({ random });
    const written = await openLog(volume, { random });
    const sizes: number[] = [];
    for (let n = 0; n < 12; n++) {
      const words = Array.from({ length: 1 + (n % 3) }, (_, index) => `${n}.${index}`);
      append(written, words);
      sizes.push(batchOf(words).length);
    }
    await written.close({ clean: true });
    const before = (await volume.readSmall(LOG))!;
    const end = written.logEndOffset;
    let refused = 0;
    const { first, step } = everyNth(3);
    for (let start = 0, n = 0; n < sizes.length; start += sizes[n++]!)
      for (let bit = first; bit < 8; bit += step) {
        const log = await openLog(volume, { random, cleanShutdown: true });
        volume.disk.corrupt(LOG, start + 7, 1 << bit);
        for (let from = 0; from < end; from++)
          for (const maxBytes of [1, 100, 200, 1e6])
            try {
              const options = { maxBytes, atLeastOneBatch: true, below: end };
              const found = await log.read(at(from), options);
              if (found.status !== 'ok') throw new Error('out of range');
              const served = Buffer.concat(found.records);
              expect(served.length).toBeGreaterThan(0);
              expect(found.firstOffset).toBeLessThanOrEqual(from);
              expect(found.nextOffset).toBeGreaterThan(from);
              expect(Buffer.from(before).includes(served)).toBe(true);
            } catch (error) {
              expectDamage(error);
              refused += 1;
            }
        await log.close({ clean: true });
        volume.disk.corrupt(LOG, start + 7, 1 << bit);
      }
    expect(refused).toBeGreaterThan(0);
  });

  it('in small files: leader epochs are restored, and the folder of another topic is refused', async () => {
    const { volume } = await threeBatches();
    await volume.replace('words-0/leader-epoch-checkpoint', Uint8Array.of(48, 10, 57));
    const log = await openLog(volume, { random, cleanShutdown: true });
    expect(log.latestEpoch).toBe(EPOCH);
    expect(log.endOffsetForEpoch(EPOCH)).toEqual({ epoch: EPOCH, endOffset: 3 });
    await log.close({ clean: true });
    await expect(openLog(volume, { random, topicId: 'f'.repeat(32) as Uuid })).rejects.toThrow(
      InconsistentTopicIdError,
    );
    await volume.replace('words-0/partition.metadata', Uint8Array.of(1));
    await expect(openLog(volume, { random })).rejects.toThrow(LogCorruptError);
  });

  it('in indexes are repaired in many logs at once, even with very little index memory', async () => {
    const volume = createMemoryVolume({ random });
    const clock = new HandClock();
    const resources = new LogResources({ clock, traits: volume.traits, indexBytesMax: 1 });
    const openOne = (topic: string, cleanShutdown: boolean) =>
      openLog(volume, {
        random,
        clock,
        resources,
        topic,
        cleanShutdown,
        config: { segmentBytes: 300, indexIntervalBytes: 0 },
      });
    for (const topic of ['words', 'others']) {
      const log = await openOne(topic, false);
      for (let n = 0; n < 12; n++) append(log, [`${n}`]);
      await log.close({ clean: true });
    }
    for (const { name } of await volume.list(''))
      if (/index$|snapshot$/.test(name)) await volume.remove(name);
    const logs = await Promise.all([openOne('words', true), openOne('others', true)]);
    for (const log of logs) expect(await readAll(log)).toHaveLength(12);
  });

  it('in a producer snapshot cause a scan, but lose no sequence number', async () => {
    const volume = createMemoryVolume({ random });
    const sent = { producerId: 5, producerEpoch: 0 };
    const log = await openLog(volume, { random, config: { segmentBytes: 150 } });
    for (let n = 0; n < 4; n++) append(log, ['a'], { ...sent, baseSequence: n });
    await log.close({ clean: true });
    for (const { name } of await volume.list('words-0/'))
      if (name.endsWith('.snapshot')) volume.disk.corrupt(name, 8, 1);
    const again = await openLog(volume, {
      random,
      cleanShutdown: true,
      config: { segmentBytes: 150 },
    });
    expect(append(again, ['a'], { ...sent, baseSequence: 3 }).status).toBe('duplicate');
    expect(append(again, ['a'], { ...sent, baseSequence: 4 }).status).toBe('appended');
  });
});

describe('the flush policy', () => {
  it('flush.messages=1 writes and syncs many appends at once', async () => {
    const volume = createMemoryVolume({ random });
    const log = await openLog(volume, { random });
    await log.flush();
    const { appends, syncs } = volume.disk.counters;
    for (let n = 0; n < 50; n++) append(log, ['x']);
    await log.flush();
    expect(volume.disk.counters.appends - appends).toBe(1);
    expect(volume.disk.counters.syncs - syncs).toBe(1);
  });

  it('flush.messages=1 continues to write during a slow sync, and the next sync covers all writes', async () => {
    const volume = createMemoryVolume({ random });
    const log = await openLog(volume, { random });
    const flushed: number[] = [];
    log.onFlushed = (upTo) => flushed.push(upTo);
    const release = volume.disk.hold('sync', LOG);
    for (let n = 0; n < 5; n++) {
      append(log, ['x']);
      await turns(30);
    }
    expect(volume.disk.counters.appends).toBe(5);
    expect(flushed).toEqual([]);
    release();
    await log.flush();
    expect(flushed).toEqual([1, 5]);
  });

  it('with a higher flush.messages acknowledges written records and syncs them by count or time', async () => {
    const volume = createMemoryVolume({ random });
    const clock = new HandClock();
    const log = await openLog(volume, {
      random,
      clock,
      config: { flushMessages: 10, flushMs: 1_000 },
    });
    append(log, ['a', 'b', 'c']);
    await turns();
    expect([log.flushedOffset, log.recoveryPoint, volume.disk.counters.syncs]).toEqual([3, 0, 0]);
    clock.advance(1_000);
    await turns();
    expect([log.recoveryPoint, volume.disk.counters.syncs]).toEqual([3, 1]);
    append(log, Array.from({ length: 10 }, String));
    await turns();
    expect([log.flushedOffset, log.recoveryPoint, volume.disk.counters.syncs]).toEqual([13, 13, 2]);
    log.updateConfig({ ...log.config, flushMessages: NEVER, flushMs: NEVER });
    append(log, ['z']);
    await turns();
    expect([log.flushedOffset, log.recoveryPoint]).toEqual([14, 13]);
    await log.close({ clean: true });
    expect(log.recoveryPoint).toBe(14);
    expect(clock.timerCount).toBeLessThanOrEqual(1);
  });
});

describe('memory', () => {
  it('is bounded if the disk hangs: callers are asked to stop, then refused', async () => {
    const volume = createMemoryVolume({ random });
    const log = await openLog(volume, { random, config: { maxMessageBytes: 20e6 } });
    const release = volume.disk.hold('append', LOG);
    const big = batchOf(['x'.repeat(8_000_000)]);
    let outcome = log.appendAsLeader(big, client);
    while (outcome.status === 'appended') {
      expect(log.isCongested).toBe(log.pendingBytes > PENDING_BYTES_MAX);
      outcome = log.appendAsLeader(big, client);
    }
    expect(outcome).toMatchObject({ errorCode: ErrorCode.REQUEST_TIMED_OUT });
    // A broker accepts requests of this total size, and all of them may be for one log.
    expect(log.pendingBytes).toBeGreaterThan(256 * 1024 * 1024);
    expect(log.pendingBytes).toBeLessThan(PENDING_BYTES_HARD_MAX + 2 * big.length);
    release();
    await log.flush();
    expect([log.pendingBytes, log.isCongested]).toEqual([0, false]);
  });

  it('of many idle logs is small, and is released later', async () => {
    const volume = createMemoryVolume({ random });
    const clock = new HandClock();
    const resources = new LogResources({ clock, traits: volume.traits });
    const logs = await Promise.all(
      Array.from({ length: 200 }, (_, partition) =>
        openLog(volume, { random, clock, resources, partition }),
      ),
    );
    for (const log of logs) append(log, ['a word']);
    await Promise.all(logs.map((log) => log.flush()));
    expect(resources.tails.sizeBytes).toBe(200 * 4_096);
    expect(resources.pendingBytes).toBe(0);
    clock.advance(60_000);
    clock.advance(60_000);
    expect(resources.tails.sizeBytes).toBe(0);
    expect(clock.timerCount).toBe(0);
    expect(valuesOf(await readAll(logs[7]!))).toEqual(['a word']);
    await Promise.all(logs.map((log) => log.close({ clean: true })));
  });

  it('of all tails together stays within its limit, which busy logs can use', async () => {
    const volume = createMemoryVolume({ random });
    const resources = new LogResources({
      clock: new HandClock(),
      traits: volume.traits,
      tailBytesMax: 100_000,
    });
    const logs = await Promise.all(
      [0, 1, 2].map((partition) => openLog(volume, { random, resources, partition })),
    );
    for (let n = 0; n < 60; n++) {
      for (const log of logs) append(log, ['x'.repeat(3_000)]);
      await Promise.all(logs.map((log) => log.flush()));
      expect(resources.tails.sizeBytes).toBeLessThanOrEqual(100_000 + 3 * 64 * 1024);
    }
    for (const log of logs) expect(await readAll(log)).toHaveLength(60);
    // The last written batches are in memory.
    expect(
      logs[0]!.read(at(59), { maxBytes: 1, atLeastOneBatch: true, below: at(60) }),
    ).toMatchObject({ status: 'ok', sizeBytes: batchOf(['x'.repeat(3_000)]).length });
  });
});
