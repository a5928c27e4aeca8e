/** Tests how a log deletes old segments, how it handles DeleteRecords, and when it rolls a new segment. */
import { describe, expect, it } from 'vitest';
import { seededRandom } from '@odradek/ports/testing';
import { leaderEpoch } from '@odradek/protocol';
import { createMemoryVolume } from '@odradek/storage/memory';
import type { LogConfig } from './log-config.ts';
import {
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

const random = seededRandom(6);
const DAY_MS = 24 * 60 * 60 * 1000;

/** Ten batches with timestamps one day apart, two in each segment. */
async function tenDays(config: Partial<LogConfig>) {
  const volume = createMemoryVolume({ random });
  const clock = new HandClock();
  const size = batchOf(['day-0']).length;
  const log = await openLog(volume, {
    random,
    clock,
    config: {
      segmentBytes: 2 * size,
      retentionMs: -1,
      messageTimestampAfterMaxMs: 100 * DAY_MS,
      ...config,
    },
  });
  for (let day = 0; day < 10; day++)
    append(log, [`day-${day}`], { timestampMs: START_MS + day * DAY_MS });
  await log.flush();
  await turns();
  log.setHighWatermark(log.logEndOffset);
  return { volume, clock, log, size };
}

const bases = async (volume: {
  list(prefix: string): Promise<readonly { readonly name: string }[]>;
}) =>
  (await volume.list('words-0/'))
    .filter(({ name }) => name.endsWith('.log'))
    .map(({ name }) => Number(name.slice(8, 28)));

describe('retention', () => {
  it('keeps a record that arrives while it decides, also if the segment is rolled after it', async () => {
    for (let delay = 0; delay < 40; delay++) {
      const volume = createMemoryVolume({ random });
      const clock = new HandClock();
      const config = {
        segmentBytes: 2 * batchOf(['old']).length,
        retentionMs: DAY_MS,
        segmentMs: 9 * DAY_MS,
      };
      const log = await openLog(volume, { random, clock, config });
      append(log, ['old'], { timestampMs: START_MS });
      await log.flush();
      log.setHighWatermark(log.logEndOffset);
      clock.advance(2 * DAY_MS);
      const enforced = log.enforceRetention();
      await turns(delay);
      for (const word of ['new', 'too']) append(log, [word], { timestampMs: clock.wallTimeMs() });
      await enforced;
      expect(valuesOf(await readAll(log)).slice(-2), `after ${delay} turns`).toEqual([
        'new',
        'too',
      ]);
    }
  });

  it('deletes segments whose newest record is too old, and their files after the delay', async () => {
    const { volume, clock, log, size } = await tenDays({ retentionMs: 3 * DAY_MS });
    clock.advance(7.5 * DAY_MS);
    expect(await log.enforceRetention()).toEqual({ segmentsDeleted: 2, bytesDeleted: 4 * size });
    expect(log.logStartOffset).toBe(4);
    expect(valuesOf(await readAll(log))[0]).toBe('day-4');
    expect(log.read(at(3), { maxBytes: 1, atLeastOneBatch: true, below: at(10) })).toEqual({
      status: 'outOfRange',
    });
    expect(await bases(volume)).toEqual([0, 2, 4, 6, 8]);
    clock.advance(60_000);
    await turns();
    expect(await bases(volume)).toEqual([4, 6, 8]);
    expect((await volume.list('')).some(({ name }) => name.includes('00000000000000000002.'))).toBe(
      false,
    );
  });

  it('deletes the oldest segments beyond retention.bytes, but never goes below the limit', async () => {
    const { log, size } = await tenDays({});
    log.updateConfig({ ...log.config, retentionBytes: 5 * size });
    expect((await log.enforceRetention()).segmentsDeleted).toBe(2);
    expect(log.sizeBytes).toBe(6 * size);
    expect((await log.enforceRetention()).segmentsDeleted).toBe(0);
  });

  it('keeps records above the high watermark', async () => {
    const { clock, log } = await tenDays({ retentionMs: DAY_MS });
    clock.advance(30 * DAY_MS);
    log.setHighWatermark(at(5));
    await log.enforceRetention();
    expect(log.logStartOffset).toBe(4);
  });

  it('rolls the active segment if all records can be deleted, and keeps the log end offset', async () => {
    const { clock, ...made } = await tenDays({ retentionMs: DAY_MS, fileDeleteDelayMs: 0 });
    let { volume, log } = made;
    clock.advance(30 * DAY_MS);
    expect((await log.enforceRetention()).segmentsDeleted).toBe(5);
    expect([log.logStartOffset, log.logEndOffset, log.sizeBytes]).toEqual([10, 10, 0]);
    clock.advance(0);
    await turns();
    volume.crash('lost');
    volume = volume.disk.mount();
    log = await openLog(volume, { random, clock });
    // No checkpoint contains the new start offset. The name of the segment file is sufficient.
    expect(log.logEndOffset).toBe(10);
    expect(append(log, ['next'])).toMatchObject({ baseOffset: 10 });
  });

  it('ignores age and size in a log that is only compacted', async () => {
    const { clock, log } = await tenDays({ retentionMs: 1, retentionBytes: 1 });
    log.updateConfig({ ...log.config, cleanupPolicy: ['compact'] });
    clock.advance(30 * DAY_MS);
    expect((await log.enforceRetention()).segmentsDeleted).toBe(0);
  });
});

describe('DeleteRecords', () => {
  it('moves the start offset at once, deletes whole segments later, and fails above the high watermark', async () => {
    const { volume, clock, log } = await tenDays({});
    log.setHighWatermark(at(8));
    expect(log.deleteRecordsBefore(at(9))).toBeUndefined();
    expect(log.deleteRecordsBefore(at(5))).toBe(5);
    expect(log.deleteRecordsBefore(at(2))).toBe(5);
    expect(valuesOf(await readAll(log))).toEqual(['day-5', 'day-6', 'day-7', 'day-8', 'day-9']);
    await turns();
    clock.advance(60_000);
    await turns();
    expect(await bases(volume)).toEqual([4, 6, 8]);
    await log.close({ clean: true });
    const again = await openLog(volume, { random, cleanShutdown: true, logStartOffset: at(5) });
    expect(again.logStartOffset).toBe(5);
    expect(again.earliest.offset).toBe(5);
  });

  it.each([4, 5])(
    'knows the epochs of deleted records again if the start offset %i was not stored',
    async (start) => {
      const volume = createMemoryVolume({ random });
      const log = await openLog(volume, { random });
      for (const epoch of [0, 0, 1, 1, 2, 2, 3])
        log.appendAsLeader(batchOf(['word']), {
          leaderEpoch: leaderEpoch(epoch),
          origin: 'client',
        });
      await log.flush();
      log.setHighWatermark(log.logEndOffset);
      log.deleteRecordsBefore(at(start));
      await log.close({ clean: true });
      const again = await openLog(volume, { random, logStartOffset: at(1) });
      const ends = [0, 1, 2].map((it) => again.endOffsetForEpoch(leaderEpoch(it)).endOffset);
      expect([again.logStartOffset, ends]).toEqual([1, [2, 4, 6]]);
    },
  );
});

describe('segments', () => {
  it('roll by size, by the age of their records, and by index size', async () => {
    const volume = createMemoryVolume({ random });
    const size = batchOf(['a']).length;
    const log = await openLog(volume, {
      random,
      config: {
        segmentMs: 1_000,
        segmentBytes: 10 * size,
        indexIntervalBytes: 0,
        segmentIndexBytes: 48,
      },
    });
    const rolled = (timestampMs: number): boolean => {
      const before = log.segmentCount;
      append(log, ['a'], { timestampMs: START_MS + timestampMs });
      return log.segmentCount > before;
    };
    expect([rolled(0), rolled(500), rolled(1_000), rolled(1_001)]).toEqual([
      false,
      false,
      false,
      true,
    ]);
    // 48 bytes hold four time entries. One stays free for the entry that sealing adds.
    expect([rolled(1_002), rolled(1_003), rolled(1_004), rolled(1_005)]).toEqual([
      false,
      false,
      false,
      true,
    ]);
    log.updateConfig({ ...log.config, segmentIndexBytes: 1_000, segmentBytes: 3 * size });
    expect([rolled(1_005), rolled(1_005), rolled(1_005)]).toEqual([false, false, true]);
    await log.close({ clean: true });
  });

  it('contain no offset that does not fit into an index', async () => {
    const log = await openLog(createMemoryVolume({ random }), { random });
    await log.truncateFullyAndStartAt(at(0));
    append(log, ['a']);
    const { BatchView, setBaseOffset } = await import('@odradek/protocol');
    const far = batchOf(['far']);
    setBaseOffset(new BatchView(far), at(2_147_483_648));
    expect(log.appendAsFollower(far).status).toBe('appended');
    expect(log.segmentCount).toBe(2);
    expect(
      await log.read(at(1), { maxBytes: 1, atLeastOneBatch: true, below: log.logEndOffset }),
    ).toMatchObject({ firstOffset: 2_147_483_648 });
  });
});
