import { joined } from '@odradek/ports/joined';
import { buildBatch, crc32cJs, offset } from '@odradek/protocol';
import { utf8Encode } from '@odradek/protocol/core';
import { expect, it } from 'vitest';
import type { PartitionClient } from './partition-client.ts';
import { RecordReader } from './record-reader.ts';
import { TopicSeals } from '@odradek/protocol/seal';

const RECORDS = 2100;
/** Compaction has removed these. */
const isGone = (at: number): boolean => at % 7 === 3;

function start(batchOffsets: number, { roomCount = 0, valueBytes = 200 } = {}) {
  const batches = Array.from({ length: RECORDS / batchOffsets }, (_, index) => {
    const base = index * batchOffsets;
    const records = Array.from({ length: batchOffsets }, (__, offsetDelta) => ({
      ...{ key: utf8Encode(`room/${base + offsetDelta}`), value: new Uint8Array(valueBytes) },
      ...{ offsetDelta, timestampMs: 1 },
    })).filter(({ offsetDelta }) => !isGone(base + offsetDelta));
    return buildBatch({ records, baseOffset: offset(base), crc32c: crc32cJs });
  });
  const log = { batches, fetches: 0, onFetch: (): void => {} };
  const client = {
    cluster: { host: { crc32c: crc32cJs } },
    direct: { leader: { readCached: (from: number) => batches[Math.floor(from / batchOffsets)] } },
    error: (code: number) => new Error(`error ${code}`),
    async read(from: number, maxBytes: number) {
      log.fetches++;
      log.onFetch();
      const rest = batches.slice(Math.floor(from / batchOffsets));
      const count = Math.max(1, Math.floor(maxBytes / batches[0]!.length));
      return { records: joined(rest.slice(0, count)).slice() };
    },
  };
  const reader = new RecordReader(
    client as unknown as PartitionClient,
    {
      hasRows: false,
      seals: new TopicSeals('t'),
    },
    {},
    () => roomCount,
  );
  const roomsAt = async (...offsets: number[]): Promise<string[]> =>
    (await reader.readAll(offsets)).map(({ room }) => room);
  return { log, reader, roomsAt };
}

it.each([7, 210, 700])('serves many readers with few fetches: batches of %i', async (size) => {
  const { log, roomsAt } = start(size);
  const pairs = Array.from({ length: RECORDS - 20 }, (_, at) => [at, at + 20]);
  expect(await Promise.all(pairs.map((pair) => roomsAt(...pair)))).toEqual(
    pairs.map((pair) => pair.filter((at) => !isGone(at)).map((at) => `room/${at}`)),
  );
  expect(log.fetches).toBeLessThan(20);
});

it('serves rooms whose records alternate in the log with the same fetches', async () => {
  const { log, roomsAt } = start(7);
  const rooms = Array.from({ length: 30 }, (_, room) =>
    Array.from({ length: RECORDS / 30 }, (__, at) => 30 * at + room),
  );
  expect(await Promise.all(rooms.map((offsets) => roomsAt(...offsets)))).toEqual(
    rooms.map((offsets) => offsets.filter((at) => !isGone(at)).map((at) => `room/${at}`)),
  );
  expect(log.fetches).toBeLessThan(5);
});

it('fetches a large batch once for readers that lie far apart in it', async () => {
  const { log, roomsAt } = start(700);
  await roomsAt(0);
  await Promise.all([1, 100, 300, 650].map((at) => roomsAt(at)));
  expect(log.fetches).toBe(2);
});

it.each([
  [0, 600],
  [1000, 300],
])('keeps more records for more rooms: %i', async (roomCount, fetches) => {
  const { log, roomsAt } = start(7, { roomCount, valueBytes: 5000 });
  for (let at = 0; at < 2 * RECORDS; at += 7) await roomsAt(at % RECORDS);
  expect(log.fetches).toBe(fetches);
});

it('forgets what it has read when it is told to, also during the fetch', async () => {
  const { log, reader, roomsAt } = start(7);
  const fetchesOfReads = async (count: number): Promise<number> => {
    const before = log.fetches;
    for (let read = 0; read < count; read++) await roomsAt(1);
    return log.fetches - before;
  };
  expect(await fetchesOfReads(10)).toBe(1);
  reader.forget();
  log.onFetch = () => reader.forget();
  expect(await fetchesOfReads(10)).toBe(10);
});

it('never serves a damaged batch, and still serves its neighbours', async () => {
  const { log, roomsAt } = start(7);
  log.batches[1]![100]! ^= 1;
  await Promise.all([
    expect(roomsAt(8)).rejects.toThrow('error 2'),
    expect(roomsAt(1)).resolves.toEqual(['room/1']),
  ]);
  await expect(roomsAt(8)).rejects.toThrow('error 2');
});

it("takes records from the local leader's memory at once, and keeps copies of them", () => {
  const { log, reader } = start(7);
  const records = reader.recent([0, 2, 8]);
  expect(records?.map(({ room }) => room)).toEqual(['room/0', 'room/2', 'room/8']);
  for (const batch of log.batches) batch.fill(1);
  expect(records![0]!.value).toEqual(new Uint8Array(200));
  expect(reader.recent([2])![0]).toBe(records![1]);
  expect(log.fetches).toBe(0);
});

it('leaves it to a fetch if a batch has a gap in front of the record, or is not in memory', () => {
  const { reader } = start(7);
  for (const at of [3, 4, 6, RECORDS]) expect(reader.recent([0, at])).toBeUndefined();
});
