/** Breaks each rule that the log asserts. The log must fail with a clear error, and acknowledge nothing more. */
import { describe, expect, it } from 'vitest';
import { seededRandom } from '@odradek/ports/testing';
import { BatchView, ErrorCode, crc32cJs, leaderEpoch, setBaseOffset } from '@odradek/protocol';
import { silentLogger } from '@odradek/ports';
import { createMemoryVolume } from '@odradek/storage/memory';
import { appendAsFollower, appendAsLeader } from './append.ts';
import { BrokenInvariantError } from './errors.ts';
import { defaultLogConfig } from './log-config.ts';
import type { LogOptions } from './log-options.ts';
import { activeSegment } from './log-state.ts';
import { recoverContents, startParts } from './opening.ts';
import { commit, stage } from './stage-batch.ts';
import {
  EPOCH,
  HandClock,
  START_MS,
  TOPIC_ID,
  at,
  batchOf,
  xorCompression,
} from './testing/fixture.ts';

/** A log with two flushed records, and with access to its state. */
async function start() {
  const random = seededRandom(1);
  const options: LogOptions = {
    volume: createMemoryVolume({ random }),
    topic: 'words',
    partition: 0,
    topicId: TOPIC_ID,
    clock: new HandClock(),
    logger: silentLogger,
    crc32c: crc32cJs,
    compression: xorCompression,
    random,
    config: defaultLogConfig,
  };
  const failures: Error[] = [];
  const flushed: number[] = [];
  const { log } = startParts(await recoverContents(options), options, () => ({
    onFlushed: (offset) => void flushed.push(offset),
    onFailed: (error) => void failures.push(error),
    onSealed() {},
    onLogStartMoved() {},
    onVolumeFull() {},
  }));
  const append = (epoch: number = EPOCH) =>
    appendAsLeader(log, batchOf(['a', 'b']), { leaderEpoch: leaderEpoch(epoch), origin: 'client' });
  append();
  await log.writer.flush();
  const expectBroken = async (rule: string): Promise<void> => {
    await expect(log.writer.flush()).rejects.toThrow(rule);
    expect(failures).toEqual([expect.any(BrokenInvariantError)]);
    expect(append()).toMatchObject(REFUSED);
    expect(flushed).toEqual([2]);
  };
  return { log, append, expectBroken };
}

const REFUSED = { status: 'refused', errorCode: ErrorCode.KAFKA_STORAGE_ERROR };

describe('a log fails', () => {
  it('if a batch repeats an offset', async () => {
    const { log, expectBroken } = await start();
    const batch = new BatchView(batchOf(['c']), 0);
    setBaseOffset(batch, at(1));
    const chunk = stage(log, batch, at(1), START_MS, START_MS);
    expect(commit(log, chunk, batch, undefined)).toBe(false);
    expect(log.logEndOffset).toBe(2);
    await expectBroken('offsets 1 to 1');
  });

  it.each(['leader', 'follower'])('if a %s would leave a hole in the file', async (role) => {
    const { log, append, expectBroken } = await start();
    const batch = new BatchView(batchOf(['c']), 0);
    setBaseOffset(batch, at(2));
    log.tail.stage(activeSegment(log), new BatchView(batch.slice()));
    expect(role === 'leader' ? append() : appendAsFollower(log, batch.slice())).toMatchObject(
      REFUSED,
    );
    await expectBroken("does not follow the log's end");
  });

  it('if its leader returns to an earlier epoch', async () => {
    const { append, expectBroken } = await start();
    expect(append(EPOCH - 1)).toMatchObject(REFUSED);
    await expectBroken('in epoch 2 after epoch 3');
  });

  it('if it would acknowledge records that are not synced', async () => {
    const { log, append, expectBroken } = await start();
    // The writer loses track of its syncs.
    Object.defineProperty(log.writer, 'syncedOffset', { get: () => 2, set() {} });
    append();
    await expectBroken('offset 4 is acknowledged, but the log is flushed only to 2');
  });

  it('if it is truncated while appends wait for the disk', async () => {
    const { log, append, expectBroken } = await start();
    append();
    expect(() => log.writer.restartAt(at(0))).toThrow(BrokenInvariantError);
    await expectBroken('truncated while appends wait');
  });
});
