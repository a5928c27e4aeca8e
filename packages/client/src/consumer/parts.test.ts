import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  buildBatch,
  crc32cJs,
  endTxnMarker,
  offset,
  utf8Decode,
  utf8Encode,
} from '@odradek/protocol';
import type { ClientHost } from '../host.ts';
import { FetchSession } from './fetch-session.ts';
import { Fetched } from './fetched.ts';
import type { AbortedTransaction } from './fetched.ts';
import { OffsetTracker } from './offset-tracker.ts';
import { PartitionState } from './partition-state.ts';

const host = { crc32c: crc32cJs } as ClientHost;

function batch(baseOffset: number, values: readonly string[], producerId = -1): Uint8Array {
  return buildBatch({
    baseOffset: offset(baseOffset),
    records: values.map((value) => ({ timestampMs: 0, value: utf8Encode(value) })),
    ...(producerId >= 0 && {
      producerId,
      producerEpoch: 0,
      baseSequence: 0,
      isTransactional: true,
    }),
    crc32c: crc32cJs,
  });
}

const marker = (baseOffset: number, kind: 'abort' | 'commit', producerId: number): Uint8Array =>
  buildBatch({
    baseOffset: offset(baseOffset),
    records: [endTxnMarker(kind, 0, 0)],
    producerId,
    producerEpoch: 0,
    isTransactional: true,
    isControl: true,
    crc32c: crc32cJs,
  });

function valuesOf(
  batches: readonly Uint8Array[],
  aborted: readonly AbortedTransaction[] | null,
  from = 0,
): { readonly values: readonly string[]; readonly position: number } {
  const fetched = new Fetched(new Uint8Array(Buffer.concat(batches)), aborted);
  const values: string[] = [];
  let position = from;
  while (!fetched.isRead) {
    const read = fetched.read(host, 't', 0, position);
    position = read.nextOffset;
    values.push(...read.records.map(({ value }) => utf8Decode(value!)));
  }
  return { values, position };
}

describe('fetched records', () => {
  const log = [
    batch(0, ['plain']),
    batch(1, ['a1', 'a2'], 7),
    batch(3, ['b1'], 8),
    marker(4, 'abort', 7),
    batch(5, ['a3'], 7),
    marker(6, 'commit', 8),
    marker(7, 'commit', 7),
  ];

  it('contain neither aborted records nor markers with read_committed', () => {
    const aborted = [{ producerId: 7, firstOffset: 1 }];
    expect(valuesOf(log, aborted)).toEqual({ values: ['plain', 'b1', 'a3'], position: 8 });
  });

  it('contain all records, but no markers, with read_uncommitted', () => {
    expect(valuesOf(log, null)).toEqual({ values: ['plain', 'a1', 'a2', 'b1', 'a3'], position: 8 });
  });

  it('begin at the position, although the first batch begins before it', () => {
    expect(valuesOf(log, [], 2).values).toEqual(['a2', 'b1', 'a3']);
  });

  it('are rejected when the batch is damaged', () => {
    const damaged = batch(0, ['x']);
    damaged[damaged.length - 1]! ^= 1;
    expect(() => valuesOf([damaged], null)).toThrow('t-0: the batch at offset 0 is damaged');
  });
});

describe('the offset tracker', () => {
  it('allows to commit up to the first unprocessed record, in whatever order records are processed', async () => {
    await fc.assert(
      fc.property(
        fc.uniqueArray(fc.integer({ min: 0, max: 5000 }), { minLength: 1, maxLength: 200 }),
        fc.iterator(fc.nat(), { minLength: Infinity }),
        (places, randomness) => {
          const offsets = places.toSorted((a, b) => a - b);
          const tracker = new OffsetTracker(0);
          for (const each of offsets) tracker.started(each);
          tracker.passed(6000);
          const left = [...offsets];
          expect(tracker.committable).toBe(offsets[0]);
          while (left.length > 0) {
            const [finished] = left.splice(randomness.next().value! % left.length, 1);
            tracker.finished(finished!);
            expect(tracker.committable).toBe(left[0] ?? 6000);
            expect(tracker.hasUnprocessed).toBe(left.length > 0);
          }
        },
      ),
    );
  });
});

describe('a fetch session', () => {
  const at = (partition: number, offset: number) => ({
    topic: 't',
    partition,
    offset,
    leaderEpoch: 0,
    topicId: 'first',
  });

  it('names all partitions first, then those that have changed or are no longer needed', () => {
    const session = new FetchSession();
    expect(session.next([at(0, 0), at(1, 0)])).toMatchObject({ sessionId: 0, sessionEpoch: 0 });
    session.answered(99);
    const second = session.next([at(0, 5), at(1, 0)]);
    expect(second).toMatchObject({
      sessionId: 99,
      sessionEpoch: 1,
      changed: [at(0, 5)],
      forgotten: [],
    });
    session.answered(99);
    const third = session.next([at(0, 5)]);
    expect(third).toMatchObject({ sessionEpoch: 2, changed: [], forgotten: [at(1, 0)] });
  });

  it('names all partitions again when a topic was created again', () => {
    const session = new FetchSession();
    session.next([at(0, 0), at(1, 0)]);
    session.answered(99);
    const anew = [{ ...at(0, 0), topicId: 'second' }, at(1, 0)];
    expect(session.next(anew)).toMatchObject({ sessionId: 0, sessionEpoch: 0, changed: anew });
  });

  it('names all partitions again after the broker has forgotten or refused the session', () => {
    const session = new FetchSession();
    session.next([at(0, 0)]);
    session.answered(0);
    expect(session.next([at(0, 0)])).toMatchObject({
      sessionId: 0,
      sessionEpoch: 0,
      changed: [at(0, 0)],
    });
    session.answered(5);
    session.reset();
    expect(session.next([at(0, 0)])).toMatchObject({
      sessionId: 0,
      sessionEpoch: 0,
      changed: [at(0, 0)],
    });
  });
});

describe("a partition's position", () => {
  it('must be checked after a change of leaders, if its epoch is known', () => {
    const state = new PartitionState('t', 0);
    state.moveTo(10, 3);
    expect(state.mustCheck(5)).toBe(false);
    state.checkedEpoch = 4;
    expect(state.mustCheck(4)).toBe(false);
    expect(state.mustCheck(5)).toBe(true);
    state.moveTo(10);
    expect(state.mustCheck(5)).toBe(false);
  });

  it('makes earlier fetches invalid after a seek', () => {
    const state = new PartitionState('t', 0);
    const { version } = state;
    state.moveTo(10);
    expect(state.version).not.toBe(version);
    expect(state.fetchOffset).toBe(10);
  });
});
