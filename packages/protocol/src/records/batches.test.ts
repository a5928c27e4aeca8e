import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { utf8Encode } from '../bytes/utf8.ts';
import { crc32cJs } from '../crc32c/index.ts';
import { leaderEpoch, offset } from '../ids.ts';
import { BatchView, boundsAt } from './batch-view.ts';
import { batchesIn } from './batches.ts';
import { buildBatch } from './build-batch.ts';
import { MalformedBatch } from './malformed-batch.ts';
import { recordsIn } from './records-in.ts';
import {
  isCrcValid,
  moveBatch,
  setBaseOffset,
  setLeaderEpoch,
  setLogAppendTime,
  setMaxTimestamp,
} from './stamps.ts';

const batchAt = (base: number, count: number) =>
  buildBatch({
    baseOffset: offset(base),
    records: Array.from({ length: count }, (_, index) => ({
      timestampMs: 1000 + index,
      value: new Uint8Array(index),
    })),
    crc32c: crc32cJs,
  });

const joined = (...parts: Uint8Array[]) => Uint8Array.from(parts.flatMap((part) => [...part]));

describe('a sequence of batches', () => {
  const stream = joined(batchAt(0, 3), batchAt(3, 1), batchAt(4, 20));

  it('is split into its batches', () => {
    expect([...batchesIn(stream)].map((batch) => [batch.baseOffset, batch.recordCount])).toEqual([
      [0, 3],
      [3, 1],
      [4, 20],
    ]);
  });

  it('ends before an incomplete batch, wherever the bytes end', () => {
    const ends = [...batchesIn(stream)].map((batch) => batch.start + batch.sizeBytes);
    for (let end = 0; end <= stream.length; end++) {
      const whole = Math.max(0, ...ends.filter((each) => each <= end));
      const cut = stream.subarray(0, end);
      const seen = [...batchesIn(cut)].reduce((sum, batch) => sum + batch.slice().length, 0);
      expect(seen).toBe(whole);
    }
  });

  it('may start anywhere in a larger buffer', () => {
    const shifted = joined(new Uint8Array(13), stream);
    const found = [...batchesIn(shifted, 13)];
    expect(found.map((batch) => batch.baseOffset)).toEqual([0, 3, 4]);
    expect(found.every((batch) => isCrcValid(batch, crc32cJs))).toBe(true);
  });

  it.each([0, 48, -1, -2147483648])('with a batch length of %i is malformed', (length) => {
    const bad = batchAt(0, 1);
    new DataView(bad.buffer).setInt32(8, length);
    expect(() => [...batchesIn(bad)]).toThrow(MalformedBatch);
  });

  it('with an old message format is refused', () => {
    const old = batchAt(0, 1);
    old[16] = 1;
    expect(() => [...batchesIn(old)]).toThrow(
      expect.objectContaining({ name: 'MalformedBatch', errorCode: 87 }),
    );
  });

  it('is split or throws MalformedBatch for any bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 400 }), (noise) => {
        try {
          for (const batch of batchesIn(noise))
            for (const record of recordsIn(batch, (_codec, bytes) => bytes)) void record.headers;
        } catch (error) {
          expect(error).toBeInstanceOf(MalformedBatch);
        }
      }),
    );
  });
});

describe('a broker sets', () => {
  it('the base offset and the leader epoch without changing the checksum', () => {
    const batch = new BatchView(batchAt(0, 3));
    const crc = batch.crc;
    setBaseOffset(batch, offset(2 ** 40 + 17));
    setLeaderEpoch(batch, leaderEpoch(9));
    expect([batch.baseOffset, batch.lastOffset, batch.leaderEpoch, batch.crc]).toEqual([
      2 ** 40 + 17,
      2 ** 40 + 19,
      9,
      crc,
    ]);
    expect(isCrcValid(batch, crc32cJs)).toBe(true);
  });

  it('the append time for all records', () => {
    const batch = new BatchView(joined(new Uint8Array(5), batchAt(0, 3)), 5);
    setLogAppendTime(batch, 1_800_000_000_123, crc32cJs);
    expect([batch.isLogAppendTime, batch.maxTimestampMs, isCrcValid(batch, crc32cJs)]).toEqual([
      true,
      1_800_000_000_123,
      true,
    ]);
    expect([...recordsIn(batch)].map((record) => record.timestampMs)).toEqual([
      1_800_000_000_123, 1_800_000_000_123, 1_800_000_000_123,
    ]);
    setLogAppendTime(batch, 1_800_000_000_123, () =>
      expect.unreachable('nothing changed, so no checksum is needed'),
    );
  });

  it('the maximum timestamp only if the header is wrong', () => {
    const batch = new BatchView(batchAt(0, 3));
    setMaxTimestamp(batch, 1002, () =>
      expect.unreachable('nothing changed, so no checksum is needed'),
    );
    setMaxTimestamp(batch, 5000, crc32cJs);
    expect([batch.maxTimestampMs, batch.isLogAppendTime, isCrcValid(batch, crc32cJs)]).toEqual([
      5000,
      false,
      true,
    ]);
  });

  it('only exact values', () => {
    const batch = new BatchView(batchAt(0, 1));
    expect(() => setBaseOffset(batch, offset(2 ** 53))).toThrow(RangeError);
  });
});

it('a changed bit in the bytes under the checksum is detected', () => {
  const good = batchAt(0, 2);
  for (let at = 17; at < good.length; at++) {
    const bad = good.slice();
    bad[at]! ^= 1 << (at % 8);
    expect(isCrcValid(new BatchView(bad), crc32cJs)).toBe(false);
  }
});

describe('a view', () => {
  const stamps: readonly (readonly [string, (batch: BatchView) => void])[] = [
    ['a move', (batch) => moveBatch(batch, new Uint8Array(500), 7)],
    ['a base offset', (batch) => setBaseOffset(batch, offset(2 ** 40))],
    ['a leader epoch', (batch) => setLeaderEpoch(batch, leaderEpoch(9))],
    ['a maximum timestamp', (batch) => setMaxTimestamp(batch, 2 ** 41, crc32cJs)],
    ['an append time', (batch) => setLogAppendTime(batch, 2 ** 42, crc32cJs)],
  ];

  it.each(stamps)('agrees with its bytes after %s', (_, stamp) => {
    const batch = new BatchView(joined(batchAt(0, 1), batchAt(1, 3)), batchAt(0, 1).length);
    stamp(batch);
    expect(batch).toEqual(new BatchView(batch.bytes, batch.start));
    expect(batch).toMatchObject(boundsAt(batch.bytes, batch.start));
    expect(isCrcValid(batch, crc32cJs)).toBe(true);
  });

  it.each([0, 2 ** 31 - 1, 2 ** 31, 2 ** 32, 2 ** 53 - 1, -1, -(2 ** 31), -(2 ** 31) - 1])(
    'decodes the 64-bit number %d',
    (timestampMs) => {
      const batch = new BatchView(buildBatch({ records: [{ timestampMs }], crc32c: crc32cJs }));
      expect(batch.baseTimestampMs).toBe(timestampMs);
    },
  );
});

describe('a batch with texts', () => {
  const build = (field: string | Uint8Array, scratch?: Uint8Array): Uint8Array =>
    buildBatch({
      records: [{ timestampMs: 1, key: field, headers: [{ key: 'h', value: field }] }],
      crc32c: crc32cJs,
      scratch,
    });

  it.each([0, 21, 22, 63, 64, 2730, 2731, 8191, 8192])(
    'of %d characters has their UTF-8',
    (count) => {
      for (const text of ['a'.repeat(count), '€'.repeat(count)])
        expect(build(text).join()).toBe(build(utf8Encode(text)).join());
    },
  );

  it('is built in used scratch memory if it fits, and otherwise in its own', () => {
    const expected = build('key');
    for (const spareBytes of [-1, 0, 1]) {
      const scratch = new Uint8Array(expected.length + spareBytes).fill(0xff);
      const batch = build('key', scratch);
      expect(batch).toEqual(expected);
      expect(batch.buffer === scratch.buffer).toBe(spareBytes >= 0);
    }
  });
});
