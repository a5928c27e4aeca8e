/**
 * Tests how the broker selects the record batches to deliver to a share group member, after reading them from a log.
 */
import { BatchView, buildBatch, crc32cJs, endTxnMarker, setBaseOffset } from '@odradek/protocol';
import { offset, producerEpoch, producerId, type EndTxnKind } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { batchOf, valuesIn } from '../../../testing/records.ts';
import { join } from '../../../testing/test-broker.ts';
import { batchesOf, bytesWith, endOf, type BatchLimits } from './log-batches.ts';

const NO_LIMITS: BatchLimits = { offsetsMax: 1000, bytesMax: Infinity, atLeastOneBatch: true };

/** A log of batches that were built one by one. */
const logOf = (...batches: readonly Uint8Array[]): Uint8Array => {
  let next = 0;
  for (const bytes of batches) {
    const batch = new BatchView(bytes);
    setBaseOffset(batch, offset(next));
    next = batch.nextOffset;
  }
  return join(batches);
};

const written = (producer: number, ...values: readonly string[]): Uint8Array =>
  batchOf(values, {
    producerId: producer,
    producerEpoch: 0,
    baseSequence: 0,
    isTransactional: true,
  });

const marker = (producer: number, kind: EndTxnKind): Uint8Array =>
  buildBatch({
    records: [endTxnMarker(kind, 0, 0)],
    producerId: producerId(producer),
    producerEpoch: producerEpoch(0),
    isTransactional: true,
    isControl: true,
    crc32c: crc32cJs,
  });

const spans = (
  records: readonly Uint8Array[],
  abortedTransactions: Parameters<typeof batchesOf>[0]['abortedTransactions'] = null,
  fetchOffset = 0,
  limits: Partial<BatchLimits> = {},
): readonly string[] =>
  batchesOf({ records, abortedTransactions }, fetchOffset, { ...NO_LIMITS, ...limits }).map(
    ({ firstOffset, lastOffset, isDeliverable }) =>
      `${firstOffset}-${lastOffset}${isDeliverable ? '' : ' skipped'}`,
  );

describe('the batches of a read', () => {
  it('end as soon as they have enough records', () => {
    const log = logOf(batchOf(['a', 'b']), batchOf(['c', 'd']), batchOf(['e']));
    expect(spans([log], null, 0, { offsetsMax: 2 })).toEqual(['0-1']);
    expect(spans([log], null, 1, { offsetsMax: 2 })).toEqual(['0-1', '2-3']);
    expect(spans([log])).toEqual(['0-1', '2-3', '4-4']);
    expect(endOf({ records: [log], abortedTransactions: null })).toBe(5);
  });

  it('begin with the fetch offset, and stay below the size limit', () => {
    const log = logOf(batchOf(['a']), batchOf(['b']), batchOf(['c']));
    const bytesMax = (log.length / 3) * 1.5;
    expect(spans([log], null, 1)).toEqual(['1-1', '2-2']);
    expect(spans([log], null, 1, { bytesMax })).toEqual(['1-1']);
    expect(spans([log], null, 1, { bytesMax: 1 })).toEqual(['1-1']);
    expect(spans([log], null, 1, { bytesMax: 1, atLeastOneBatch: false })).toEqual([]);
  });

  it('do not include markers and records of aborted transactions', () => {
    const log = logOf(
      written(1, 'a'),
      written(2, 'b'),
      marker(1, 'abort'),
      written(1, 'c'),
      marker(2, 'commit'),
      marker(1, 'commit'),
      batchOf(['d']),
    );
    const aborted = [{ producerId: producerId(1), firstOffset: offset(0) }];
    const result = [
      '0-0 skipped',
      '1-1',
      '2-2 skipped',
      '3-3',
      '4-4 skipped',
      '5-5 skipped',
      '6-6',
    ];
    expect(spans([log], aborted)).toEqual(result);
    expect(spans([log], [])[0]).toBe('0-0');
  });
});

describe('the bytes of acquired records', () => {
  it('are the batches that contain them, without copies', () => {
    const first = logOf(batchOf(['a', 'b']), batchOf(['c', 'd']), batchOf(['e']), batchOf(['f']));
    const batches = batchesOf({ records: [first], abortedTransactions: null }, 0, NO_LIMITS);
    const bytes = bytesWith(
      [
        { firstOffset: 1, lastOffset: 2 },
        { firstOffset: 5, lastOffset: 5 },
      ],
      batches,
    );
    expect(bytes.map(valuesIn)).toEqual([['a', 'b', 'c', 'd'], ['f']]);
    expect(bytes.every((it) => it.buffer === first.buffer)).toBe(true);
  });
});
