/**
 * Tests that a log survives crashes. Some tests simulate crashes during random operations. Others repeat a fixed
 * scenario, and crash at a different disk operation each time. After a crash the log must contain every acknowledged
 * batch once, in order and unchanged. Unacknowledged batches may be missing from the end of the log. The log must still
 * detect duplicate batches.
 */
import { describe, expect, it } from 'vitest';
import { offset } from '@odradek/protocol';
import { everyNth, seededRandom, seeds } from '@odradek/ports/testing';
import { MemoryDisk } from '@odradek/storage/memory';
import type { TornTail } from '@odradek/storage/memory';
import { checkFiles } from './testing/check-files.ts';
import { turns } from './testing/fixture.ts';
import { LogModel } from './testing/log-model.ts';

async function crash(model: LogModel, disk: MemoryDisk, torn: TornTail | undefined): Promise<void> {
  // The process has stopped, so its callbacks no longer count.
  model.log.onFlushed = () => {};
  model.log.onFailed = () => {};
  disk.crash(torn);
  await turns(20);
  model.volume = disk.mount();
}

async function step(model: LogModel, disk: MemoryDisk): Promise<void> {
  const { log } = model;
  const choice = model.pick(100);
  if (choice < 55) {
    for (let n = 1 + model.pick(6); n > 0; n--) model.append();
  } else if (choice < 70) {
    await turns(model.pick(30));
  } else if (choice < 76) {
    await log.flush();
    expect(log.flushedOffset).toBe(log.logEndOffset);
    await model.check();
  } else if (choice < 80) {
    model.recoveryPoint = log.recoveryPoint;
  } else if (choice < 83) {
    log.setHighWatermark(log.flushedOffset);
    log.deleteRecordsBefore(offset(log.logStartOffset + model.pick(5)));
    model.logStart = log.logStartOffset;
    model.clock.advance(100);
  } else if (choice < 86) {
    await log.enforceRetention();
    model.logStart = log.logStartOffset;
    model.clock.advance(100_000);
  } else if (choice < 89) {
    await model.truncate();
    await model.check();
    model.repeatLast();
  } else if (choice < 93) {
    await log.close({ clean: true });
    model.acknowledged = log.logEndOffset;
    model.recoveryPoint = log.recoveryPoint;
    await checkFiles(model.volume, 'words-0');
    await model.open({ cleanShutdown: true });
    await model.afterStop();
  } else {
    expect(model.failures).toEqual([]);
    // If only the process stops, a prefix of the written bytes remains. After a power loss anything can remain.
    const isPowerLoss = choice >= 96;
    await crash(model, disk, isPowerLoss ? undefined : choice === 93 ? 'prefix' : 'whole');
    await model.open({ powerLoss: isPowerLoss });
    await model.afterStop();
  }
}

describe('a log with random crashes', () => {
  it.each(seeds(10))('keeps all acknowledged records (seed %i)', async (seed) => {
    const random = seededRandom(seed);
    const disk = new MemoryDisk({ random });
    const model = new LogModel(disk.mount(), random, {
      segmentBytes: 1_500 + (seed % 7) * 1_000,
      indexIntervalBytes: seed % 3 === 0 ? 0 : 300,
      retentionMs: -1,
      retentionBytes: seed % 2 === 0 ? 20_000 : -1,
      maxMessageBytes: 1_500,
    });
    await model.open();
    for (let n = 0; n < 120; n++) await step(model, disk);
  });
});

describe('a fixed scenario with a crash at a disk operation', () => {
  const config = {
    segmentBytes: 900,
    indexIntervalBytes: 200,
    retentionBytes: 2_500,
    maxMessageBytes: 1_500,
  };

  /**
   * The scenario has appends, rolls, DeleteRecords, retention, a truncation into an older segment, a clean restart, and
   * a full truncation to a new start offset.
   */
  async function run(model: LogModel, opened: () => void): Promise<void> {
    await model.open();
    opened();
    for (let n = 0; n < 6; n++) {
      model.append();
      model.append();
      await turns(15);
    }
    await model.log.flush();
    model.recoveryPoint = model.log.recoveryPoint;
    model.log.setHighWatermark(model.log.logEndOffset);
    model.logStart = model.log.deleteRecordsBefore(offset(3))!;
    for (let n = 0; n < 10; n++) model.append();
    await model.log.flush();
    model.log.setHighWatermark(model.log.logEndOffset);
    await model.log.enforceRetention();
    model.logStart = model.log.logStartOffset;
    model.clock.advance(100_000);
    await turns();
    await model.truncate();
    for (let n = 0; n < 5; n++) model.append();
    await model.log.flush();
    await model.log.close({ clean: true });
    model.acknowledged = model.log.logEndOffset;
    model.recoveryPoint = model.log.recoveryPoint;
    await model.open({ cleanShutdown: true });
    for (let n = 0; n < 5; n++) model.append();
    await model.log.flush();
    await model.truncateFully(1_000);
    for (let n = 0; n < 8; n++) model.append();
    await model.log.flush();
  }

  /** Runs the scenario with a crash at this disk operation. Returns false if the scenario has fewer operations. */
  async function stopAt(operation: number, torn: TornTail | undefined): Promise<boolean> {
    const random = seededRandom(5);
    let count = 0;
    let isStopped = false;
    let isOpened = false;
    const disk: MemoryDisk = new MemoryDisk({
      random: seededRandom(operation),
      pace: () => {
        if (++count !== operation) return undefined;
        isStopped = true;
        if (isOpened) model.log.onFlushed = () => {};
        disk.crash(torn);
        return undefined;
      },
    });
    const model = new LogModel(disk.mount(), random, config);
    const finished = run(model, () => (isOpened = true)).then(
      () => true,
      (error: unknown) => {
        if (!isStopped) throw error;
        return false;
      },
    );
    // A crash may leave a promise that never settles, because the process has stopped.
    await Promise.race([finished, turns(20_000)]);
    if (!isStopped) return false;
    await turns(20);
    count = Number.NEGATIVE_INFINITY;
    model.volume = disk.mount();
    await model.open({ powerLoss: true });
    await model.afterStop();
    model.append();
    await model.log.flush();
    await model.log.close({ clean: true });
    await checkFiles(model.volume, 'words-0');
    return true;
  }

  const tails: readonly (TornTail | undefined)[] = ['lost', 'whole', 'holes'];
  it.each(tails)('keeps all acknowledged records (unsynced bytes: %s)', async (torn) => {
    const { first, step } = everyNth(4);
    let operation = 1 + first;
    try {
      while (await stopAt(operation, torn)) operation += step;
    } catch (error) {
      throw new Error(`crash at operation ${operation}`, { cause: error });
    }
    expect(operation).toBeGreaterThan(100);
  });
});
