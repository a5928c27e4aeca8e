import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  AcknowledgeType,
  BatchView,
  buildBatch,
  crc32cJs,
  endTxnMarker,
  filterBatch,
  offset,
  utf8Encode,
} from '@odradek/protocol';
import { runs } from '@odradek/ports/testing';
import { Fetched } from '../consumer/fetched.ts';
import type { ClientHost } from '../host.ts';
import { Acknowledgements, halvesOf } from './acknowledgements.ts';
import type { OutcomeGroup } from './acknowledgements.ts';
import { Delivery } from './delivery.ts';
import { Prefetch } from './prefetch.ts';

const { ACCEPT, RELEASE } = AcknowledgeType;
const host = { crc32c: crc32cJs } as ClientHost;
const offsetsOf = (ranges: readonly { firstOffset: number; lastOffset: number }[]): number[] =>
  ranges.flatMap(({ firstOffset, lastOffset }) =>
    Array.from({ length: lastOffset - firstOffset + 1 }, (_, at) => firstOffset + at),
  );

describe('the outcomes of a partition', () => {
  it('are sent in the order of offsets, as few ranges', () => {
    const acknowledgements = new Acknowledgements();
    for (const each of [3, 4, 1, 2, 7]) acknowledgements.add(each, each, ACCEPT);
    acknowledgements.add(5, 6, RELEASE);
    expect(acknowledgements.take(100)).toEqual({
      untilMs: 100,
      outcomes: [
        { firstOffset: 1, lastOffset: 4, type: ACCEPT },
        { firstOffset: 5, lastOffset: 6, type: RELEASE },
        { firstOffset: 7, lastOffset: 7, type: ACCEPT },
      ],
    });
    expect(acknowledgements.isEmpty).toBe(true);
  });

  it('are repeated in halves until only the refused ones are left', async () => {
    await fc.assert(
      fc.property(
        fc.uniqueArray(fc.nat(60), { minLength: 1 }),
        fc.uniqueArray(fc.nat(60)),
        (all, ended) => {
          const acknowledgements = new Acknowledgements();
          for (const each of all) acknowledgements.add(each, each, ACCEPT);
          const stored: number[] = [];
          while (!acknowledgements.isEmpty) {
            const group: OutcomeGroup = acknowledgements.take(0);
            const offsets = offsetsOf(group.outcomes);
            if (offsets.some((each) => ended.includes(each)))
              acknowledgements.repeat(halvesOf(group));
            else stored.push(...offsets);
          }
          const isStored = (each: number): boolean => !ended.includes(each);
          expect(stored.toSorted((a, b) => a - b)).toEqual(
            all.filter(isStored).toSorted((a, b) => a - b),
          );
        },
      ),
      { numRuns: runs(100) },
    );
  });
});

/** A batch of five records, of which compaction has left those in `kept`. If it has left none, the batch is a marker. */
function compactedBatch(baseOffset: number, kept: readonly number[]): Uint8Array {
  const base = { baseOffset: offset(baseOffset), crc32c: crc32cJs };
  if (kept.length === 0)
    return buildBatch({
      ...base,
      records: [endTxnMarker('commit', 0, 0)],
      producerId: 1,
      producerEpoch: 0,
      isTransactional: true,
      isControl: true,
    });
  const values = [0, 1, 2, 3, 4].map((each) => utf8Encode(`${baseOffset + each}`));
  const whole = buildBatch({
    ...base,
    records: values.map((value) => ({ timestampMs: 0, value })),
  });
  const { bytes } = filterBatch(new BatchView(whole), {
    keep: (record) => kept.includes(record.offset - baseOffset),
    whenEmpty: 'drop',
    crc32c: crc32cJs,
  });
  return bytes!;
}

describe('a delivery', () => {
  /** The records that each batch still has. */
  const batches = fc.array(fc.subarray([0, 1, 2, 3, 4]), { maxLength: 6 });
  const ranges = fc.array(fc.record({ gap: fc.nat(3), length: fc.integer({ min: 1, max: 7 }) }), {
    minLength: 1,
    maxLength: 5,
  });

  it('returns each acquired record once, and reports others as gaps only if a received batch covers them', async () => {
    await fc.assert(
      fc.property(batches, ranges, (kept, places) => {
        const present = kept.flatMap((list, at) => list.map((each) => 5 * at + each));
        const bytes = kept.map((list, at) => compactedBatch(5 * at, list));
        // A marker has one offset, the other batches have five.
        const end = 5 * kept.length - (kept.at(-1)?.length === 0 ? 4 : 0);
        let next = 0;
        const acquired = places.map(({ gap, length }, at) => {
          const firstOffset = next + gap;
          next = firstOffset + length;
          return { firstOffset, lastOffset: next - 1, deliveryCount: at + 1, startRule: 0 };
        });
        const place = { topic: 't', partition: 0, topicId: '' };
        const delivery = new Delivery(
          host,
          place,
          new Fetched(new Uint8Array(Buffer.concat(bytes)), null),
          acquired,
          0,
        );
        const gaps: number[] = [];
        const found: number[] = [];
        const readAll = (): void => {
          for (;;) {
            const open = offsetsOf(delivery.open).length;
            expect(open).toBe(delivery.waiting + delivery.started.size);
            const delivered = delivery.next(0, (_, firstOffset, lastOffset) =>
              gaps.push(...offsetsOf([{ firstOffset, lastOffset }])),
            );
            if (delivered === undefined) return;
            const { record, deliveryCount } = delivered;
            found.push(record.offset);
            const range = acquired[deliveryCount - 1]!;
            expect(record.offset).toBeGreaterThanOrEqual(range.firstOffset);
            expect(record.offset).toBeLessThanOrEqual(range.lastOffset);
          }
        };
        const all = offsetsOf(acquired);
        if (all.some((each) => each >= end)) {
          // The response lacks batches. Their records must not be reported as missing.
          expect(readAll).toThrow('no complete batch');
          expect(gaps.every((each) => each < end && !present.includes(each))).toBe(true);
          return;
        }
        readAll();
        expect(found).toEqual(all.filter((each) => present.includes(each)));
        expect(gaps).toEqual(all.filter((each) => !present.includes(each)));
        expect(delivery.waiting).toBe(0);
      }),
      { numRuns: runs(200) },
    );
  });
});

describe('prefetching', () => {
  it('holds as many messages as are processed in a moment, and at least those that are processed at once', () => {
    const prefetch = new Prefetch(4);
    expect(prefetch.limit(1000)).toBe(4);
    prefetch.processed(1);
    expect(prefetch.limit(1000)).toBe(800);
    expect(prefetch.limit(500)).toBe(500);
    prefetch.processed(10_000);
    expect(prefetch.limit(1000)).toBe(4);
  });
});
