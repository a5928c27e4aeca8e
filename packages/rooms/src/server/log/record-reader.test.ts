import { joined } from '@odradek/ports/joined';
import { ManualClock } from '@odradek/ports/testing';
import { buildBatch, crc32cJs, offset } from '@odradek/protocol';
import { utf8Encode } from '@odradek/protocol/core';
import { expect, it } from 'vitest';
import type { PartitionClient } from './partition-client.ts';
import { RecordReader } from './record-reader.ts';

import { TopicSeals } from '@odradek/protocol/seal';

const RECORDS = 2100;
/** Compaction has removed these. */
const isGone = (at: number): boolean => at % 7 === 3;

function start(batchOffsets: number) {
  const clock = new ManualClock();
  const batches = Array.from({ length: RECORDS / batchOffsets }, (_, index) => {
    const base = index * batchOffsets;
    const records = Array.from({ length: batchOffsets }, (__, offsetDelta) => ({
      ...{ key: utf8Encode(`room/${base + offsetDelta}`), value: new Uint8Array(200) },
      ...{ offsetDelta, timestampMs: 1 },
    })).filter(({ offsetDelta }) => !isGone(base + offsetDelta));
    return buildBatch({ records, baseOffset: offset(base), crc32c: crc32cJs });
  });
  const log = { batches, fetches: 0 };
  const client = {
    cluster: { host: { clock, crc32c: crc32cJs } },
    error: (code: number) => new Error(`error ${code}`),
    async read(from: number, maxBytes: number) {
      log.fetches++;
      const rest = batches.slice(Math.floor(from / batchOffsets));
      const count = Math.max(1, Math.floor(maxBytes / batches[0]!.length));
      return { records: joined(rest.slice(0, count)).slice() };
    },
  };
  const reader = new RecordReader(client as unknown as PartitionClient, {
    hasRows: false,
    seals: new TopicSeals('t'),
  });
  const roomsAt = async (...offsets: number[]): Promise<string[]> =>
    (await reader.readAll(offsets)).map(({ room }) => room);
  return { clock, log, reader, roomsAt };
}

it.each([7, 210, 700])('serves many readers with few fetches: batches of %i', async (size) => {
  const { log, roomsAt } = start(size);
  const pairs = Array.from({ length: RECORDS - 20 }, (_, at) => [at, at + 20]);
  expect(await Promise.all(pairs.map((pair) => roomsAt(...pair)))).toEqual(
    pairs.map((pair) => pair.filter((at) => !isGone(at)).map((at) => `room/${at}`)),
  );
  expect(log.fetches).toBeLessThan(6 * Math.ceil(RECORDS / 256));
});

it('serves rooms whose records alternate in the log with the same fetches', async () => {
  const { log, roomsAt } = start(7);
  for (let pass = 0; pass < 2; pass++) {
    log.fetches = 0;
    for (let room = 0; room < 30; room++) {
      const offsets = Array.from({ length: RECORDS / 30 }, (_, at) => 30 * at + room);
      expect(await roomsAt(...offsets)).toEqual(
        offsets.filter((at) => !isGone(at)).map((at) => `room/${at}`),
      );
    }
  }
  expect(log.fetches).toBe(0);
});

it('forgets a stretch when it is told to, and when nobody reads it any more', async () => {
  const { clock, log, reader, roomsAt } = start(7);
  const fetchesOfReads = async (count: number): Promise<number> => {
    const before = log.fetches;
    for (let read = 0; read < count; read++) await roomsAt(1);
    return log.fetches - before;
  };
  expect(await fetchesOfReads(10)).toBe(3);
  reader.forget();
  expect(await fetchesOfReads(10)).toBe(3);
  reader.remember([], 0);
  expect(await fetchesOfReads(10)).toBe(0);
  clock.advance(60_000);
  reader.remember([], 0);
  expect(await fetchesOfReads(10)).toBe(3);
});

it('never serves a damaged batch, and still serves its neighbours', async () => {
  const { log, roomsAt } = start(7);
  log.batches[1]![100]! ^= 1;
  for (let read = 0; read < 10; read++) {
    await expect(roomsAt(8)).rejects.toThrow('error 2');
    expect(await roomsAt(1)).toEqual(['room/1']);
  }
});
