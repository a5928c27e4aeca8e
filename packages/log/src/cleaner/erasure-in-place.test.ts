/** Tests erasure on a volume that can overwrite: it has the result of a rewrite, and costs what it erases. */
import { gunzipSync, gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import {
  CompressionError,
  VolumeError,
  silentLogger,
  type Compression,
  type Volume,
} from '@odradek/ports';
import { seededRandom } from '@odradek/ports/testing';
import { BatchView, batchesIn, producerEpoch, producerId, recordsIn } from '@odradek/protocol';
import { MemoryDisk } from '@odradek/storage/memory';
import { ERASURE_DELAY_MS, OWNER_CHUNK_ENTRIES_MAX } from '../limits.ts';
import { mayBePadded, padded, unpadded } from '../padded-batch.ts';
import { PartitionLog } from '../partition-log.ts';
import { checkFiles } from '../testing/check-files.ts';
import { HandClock, START_MS, append, at, batchOf, openLog, turns } from '../testing/fixture.ts';
import { asciiBytes } from '../text.ts';
import { ChunkBuilder, WantedNames, readChunk } from './owner-chunk.ts';

const FIRST = 'words-0/00000000000000000000';
const FILLING = '.'.repeat(3000);
const random = seededRandom(5);
/** Its "lz4" is gzip without the header, and so shorter than any padded batch. */
const compression: Compression = {
  compress: (codec, bytes) => new Uint8Array(gzipSync(bytes)).subarray(codec === 'gzip' ? 0 : 10),
  decompress(codec, bytes, limitBytes) {
    const plain = gunzipSync(
      codec === 'gzip' ? bytes : Buffer.concat([gzipSync('').subarray(0, 10), bytes]),
    );
    if (plain.length > limitBytes) throw new CompressionError('tooLarge', 'too large');
    return new Uint8Array(plain);
  },
};

/** Its `overwrite` passes through a state in which all batches are torn. */
function mount(disk: MemoryDisk): Volume {
  const volume = disk.mount();
  const overwrite: Volume['overwrite'] = async (name, patches) => {
    const file = (await volume.readSmall(name))!;
    for (const share of [0.5, 1]) {
      for (const { position, bytes } of patches)
        file.set(bytes.subarray(0, bytes.length * share), position);
      await volume.replace(name, file);
    }
  };
  return Object.assign(volume, { overwrite });
}

const open = (volume: Volume, options: object = {}): Promise<PartitionLog> =>
  openLog(volume, { random, compression, config: { erases: true }, ...options });

const record = (key: string, value: string | null, notes: Record<string, string> = {}) => ({
  timestampMs: START_MS,
  key: asciiBytes(key),
  value: value === null ? null : asciiBytes(value),
  headers: Object.entries(notes).map(([name, text]) => ({
    key: `odradek.${name}`,
    value: asciiBytes(text),
  })),
});

const write = (log: PartitionLog, ...records: ReturnType<typeof record>[]) =>
  append(log, [], { records });

/** The room `rN` has each hundredth batch, alone if N is even. */
function fill(log: PartitionLog, count = 100, notes: Record<string, string> = {}): void {
  for (let n = 0; n < count; n++) {
    const own = record(`r${n % 100}`, `<r${n % 100}>${FILLING}`, notes);
    const others = n % 2 === 0 ? [] : [record('other', 'stays', notes)];
    write(log, ...others, { ...own, timestampMs: START_MS + n });
  }
}

async function erase(log: PartitionLog, ...rooms: string[]): Promise<void> {
  for (const room of rooms) write(log, record(`${room}|`, null, { mark: 'deleted' }));
  await log.flush();
  log.setHighWatermark(log.logEndOffset);
  await log.erase();
}

async function holds(volume: Volume, text: string): Promise<boolean> {
  for (const { name } of await volume.list('')) {
    const bytes = (await volume.readSmall(name))!;
    const parts = [bytes];
    for (const batch of name.endsWith('.log') ? batchesIn(bytes) : [])
      if (batch.compression)
        parts.push(compression.decompress(batch.compression, batch.payload(), 1e9));
    if (Buffer.concat(parts).includes(text)) return true;
  }
  return false;
}

/** What a consumer or a follower gets. */
async function served(log: PartitionLog, maxBytes = 50_000): Promise<string[]> {
  const batches: string[] = [];
  for (let from = at(0); from < log.logEndOffset;) {
    const result = await log.read(from, { maxBytes, atLeastOneBatch: true, below: at(1e9) });
    if (result.status !== 'ok' || result.sizeBytes === 0) throw new Error(`stuck at ${from}`);
    for (const batch of batchesIn(Buffer.concat(result.records))) {
      const offsets = Array.from(recordsIn(batch, compression.decompress), (it) => it.offset);
      batches.push(
        `${batch.baseOffset} ${batch.compression} ${batch.sizeBytes}: ${offsets.join()}`,
      );
    }
    from = result.nextOffset;
  }
  return batches;
}

async function start(count?: number) {
  const disk = new MemoryDisk({ random });
  const volume = mount(disk);
  const log = await open(volume);
  fill(log, count);
  return { disk, volume, log };
}

it('serves what a rewrite leaves, for each kind of mark, and frees the space when half is replaced', async () => {
  const { log, volume } = await start(0);
  const rewritten = await open(new MemoryDisk({ random }).mount());
  const secret = `secret${FILLING}`;
  for (const one of [log, rewritten]) {
    for (const records of [
      [record('e', secret), record('e', 'stays')],
      [record('e|', secret, { replaces: `0@${START_MS}` })],
      [record('a', secret, { author: 'ann' })],
      [record('a|', secret, { author: 'bob', 'event.author': 'ann' })],
      [record('a|row', secret, { author: 'bob' })],
      [record('a|gone', null, { author: 'ann', result: 'secret' })],
    ]) {
      write(one, ...records);
      fill(one, 4);
    }
    const records = [record('d', 'secret: 8f3a1c9e7b2d'), record('z', FILLING)];
    append(one, [], { records, compress: { codec: 'gzip', compress: compression.compress } });
    const by = { producerId: producerId(1), producerEpoch: producerEpoch(0) };
    for (let n = 0; n < 12; n++) append(one, [['d', secret]], { ...by, baseSequence: n });
    append(one, ['stays'], { ...by, baseSequence: 12 });
    fill(one);
    // This seals the segment, so that the other marks depend on its index.
    await erase(one, 'r9');
    write(one, record('e|', null, { mark: 'purged', erase: `0@${START_MS}` }));
    write(one, record('e|', null, { mark: 'purged', erase: `1@${START_MS + 1}` }));
    write(one, record('x|', null, { mark: 'purged', erase: `1@${START_MS}` }));
    write(one, record('a|', null, { mark: 'erased', author: 'ann', row: '99|row' }));
    await erase(one, 'd');
  }
  expect(await holds(volume, 'secret')).toBe(false);
  const expected = await served(rewritten);
  expect(expected[0]).toMatch(/: 1$/);
  for (const maxBytes of [1, 7000, 1e6]) expect(await served(log, maxBytes)).toEqual(expected);
  expect(log.sizeBytes - rewritten.sizeBytes).toBeGreaterThan(16 * FILLING.length);
  for (const first of [10, 40])
    for (const one of [log, rewritten])
      await erase(one, ...Array.from({ length: 30 }, (_, n) => `r${first + n}`));
  expect([log.sizeBytes, await served(log)]).toEqual([
    rewritten.sizeBytes,
    await served(rewritten),
  ]);
});

it('reads and writes little for the first deletion in a log of rooms, also after a restart', async () => {
  const disk = new MemoryDisk({ random });
  const [volume, clock] = [mount(disk), new HandClock()];
  const first = await open(volume, { clock, config: {} });
  fill(first, 700);
  await erase(first);
  expect(await volume.list(`${FIRST}.owners`)).toEqual([]);
  write(first, record('r8|', null, { mark: 'deleted' }));
  fill(first, 670, { seal: '' });
  first.setHighWatermark(first.logEndOffset);
  clock.advance(ERASURE_DELAY_MS);
  await turns();
  await PartitionLog.stateOf(first).maintenance.idle();
  await first.close({ clean: true });
  const log = await open(volume, { cleanShutdown: true });
  const before = { ...disk.counters };
  await erase(log, 'r7');
  expect(disk.counters.bytesRead - before.bytesRead).toBeLessThan(log.sizeBytes / 8);
  expect(disk.counters.bytesAppended - before.bytesAppended).toBeLessThan(1000);
  expect(await holds(volume, '<r7>')).toBe(false);
  expect(await served(log)).toHaveLength(1372 - 7);
  await log.close({ clean: true });
  await checkFiles(volume, 'words-0');
});

it.each(['header', 'entries', 'cut', 'rewritten', 'truncated'])(
  'misses nothing if the index does not fit: %s',
  async (fault) => {
    const { disk, volume, log } = await start();
    for (const room of ['r1', 'r2']) await erase(log, room);
    const index = (await volume.readSmall(`${FIRST}.owners`))!;
    await log.close({ clean: true });
    await volume.close();
    // Like an earlier version, it leaves the index alone.
    const plain = disk.mount();
    const earlier = await open(plain);
    if (fault === 'header') index.fill(0, 20, 900);
    if (fault === 'entries') index.fill(0, 1300);
    await plain.replace(`${FIRST}.owners`, fault === 'cut' ? index.subarray(0, 1400) : index);
    if (fault === 'rewritten') await erase(earlier, 'r3');
    if (fault === 'truncated') {
      await earlier.truncateTo(at(30));
      fill(earlier);
      await erase(earlier, 'r99');
    }
    await earlier.close({ clean: true });
    await plain.close();
    const last = mount(disk);
    await erase(await open(last), 'r50');
    expect([await holds(last, '<r50>'), await holds(last, '<r51>')]).toEqual([false, true]);
  },
);

it('rules nothing out in a part with too many names', async () => {
  const { crc32c } = PartitionLog.stateOf((await start(0)).log).ports;
  const builder = new ChunkBuilder(0);
  builder.addBatch(new BatchView(batchOf(['word'])));
  for (let n = 0; n <= OWNER_CHUNK_ENTRIES_MAX; n++) builder.addName(0);
  const bytes = builder.encode(crc32c);
  const read = async (from: number, length: number) => bytes.subarray(from, from + length);
  const chunk = await readChunk(read, new WantedNames().add(-1), crc32c);
  expect(chunk?.found).toEqual([{ from: 0, to: builder.end }]);
});

it('pads to every size, and rewrites the segment if a batch does not fit', async () => {
  const { log, volume } = await start();
  const { ports } = PartitionLog.stateOf(log);
  const batch = new BatchView(batchOf(['word']));
  for (let size = 100; size < 112; size++) {
    const patch = padded(batch, size, ports)!;
    expect([patch.sizeBytes, mayBePadded(patch)]).toEqual([size, true]);
    expect(unpadded(patch, ports).slice()).toEqual(batch.slice());
  }
  const records = [record('a', 'word'), record('b', 'word')];
  append(log, [], { records, compress: { codec: 'lz4', compress: compression.compress } });
  await erase(log, 'b');
  expect((await served(log)).at(-2)).toMatch(/lz4 \d+: 150$/);
  expect(await volume.list(`${FIRST}.patched`)).toEqual([]);
});

it('leaves no empty batch with a payload, and keeps sequence numbers without a snapshot', async () => {
  const { log, volume } = await start();
  const by = { producerId: producerId(1), producerEpoch: producerEpoch(0) };
  const send = (to: PartitionLog, n: number) =>
    append(to, [[n < 60 ? 'a' : 'b', '.'.repeat(20 + n)]], { ...by, baseSequence: n });
  for (let n = 0; n <= 60; n++) send(log, n);
  await erase(log, 'a');
  const batches = [...batchesIn((await volume.readSmall(`${FIRST}.log`))!)];
  expect(batches.filter((it) => it.isControl && it.recordCount === 1)).toHaveLength(60);
  await log.close({ clean: false });
  for (const { name } of await volume.list(''))
    if (name.endsWith('.snapshot')) await volume.remove(name);
  const again = await open(volume, { config: { cleanupPolicy: ['compact'] } });
  expect(send(again, 58).status).toBe('duplicate');
  await erase(again);
  await again.compact();
  const compacted = [...batchesIn((await volume.readSmall(`${FIRST}.log`))!)];
  expect(compacted.filter(mayBePadded)).toEqual([]);
});

it('shows no torn batch to running reads, and survives a full disk', async () => {
  const { log, volume } = await start();
  await erase(log, 'r1');
  const replace = volume.replace.bind(volume);
  volume.replace = () => Promise.reject(new VolumeError('full', 'no space'));
  await expect(erase(log, 'r2', 'r3')).rejects.toThrow('no space');
  const reads: Promise<string[]>[] = [];
  volume.replace = async (name, bytes) => {
    await replace(name, bytes);
    reads.push(served(log));
    await turns(30);
  };
  await erase(log);
  const [, duringTear] = await Promise.all(reads);
  expect(duringTear).toEqual(await served(log));
  expect(await holds(volume, '<r3>')).toBe(false);
});

it('leaves a whole log after a power cut at any operation', async () => {
  const results = new Set<string>();
  let redone = 0;
  for (let operation = 1, hasCrashed = true; hasCrashed; operation++) {
    let count = -Infinity;
    const disk: MemoryDisk = new MemoryDisk({
      random: seededRandom(operation),
      pace: () => void (++count === operation && disk.crash('holes')),
    });
    const log = await open(mount(disk));
    fill(log, 4);
    append(log, [['other', FILLING.repeat(90)]]);
    for (const key of ['r1|', 'r2|']) write(log, record(key, null, { mark: 'deleted' }));
    await log.flush();
    const { recoveryPoint } = log;
    count = 0;
    await Promise.race([erase(log).catch(() => {}), turns(5000)]);
    [hasCrashed, count] = [count >= operation, -Infinity];
    if (!hasCrashed) disk.crash('holes');
    await turns();
    const volume = mount(disk);
    redone += (await volume.list('words-0/compaction-swap')).length;
    const again = await open(volume, { recoveryPoint, powerLoss: true });
    await erase(again);
    expect([await holds(volume, '<r1>'), await holds(volume, '<r2>')]).toEqual([false, false]);
    results.add((await served(again)).map((it) => it.split(': ')[1]).join());
    await again.close({ clean: true });
    await checkFiles(volume, 'words-0');
  }
  expect([...results]).toEqual(['0,1,4,5,6,7,8']);
  expect(redone).toBeGreaterThan(3);
});

it('passes over a long run of emptied batches only once', async () => {
  const { disk, log } = await start(0);
  write(log, record('first', 'stays'));
  for (let n = 0; n < 200; n++) write(log, record('gone', FILLING));
  fill(log, 220);
  await erase(log, 'gone');
  const { bytesRead } = disk.counters;
  const options = { maxBytes: 1, atLeastOneBatch: true, below: at(1e9) };
  for (let from = 1; from < 200; from += 10)
    expect(await log.read(at(from), options)).toMatchObject({ firstOffset: 201 });
  expect(disk.counters.bytesRead - bytesRead).toBeLessThan(log.sizeBytes);
  expect(await log.read(at(0), options)).toMatchObject({ firstOffset: 0 });
  await log.truncateTo(at(100));
  fill(log);
  expect(await log.read(at(50), options)).toMatchObject({ firstOffset: 100 });
});

it("unpacks no more than its size to serve a producer's batch that looks padded", async () => {
  const { ports } = PartitionLog.stateOf((await start(0)).log);
  const plain = new BatchView(batchOf([FILLING.repeat(100)]));
  const limits: number[] = [];
  const decompress: Compression['decompress'] = (codec, bytes, limitBytes) => {
    limits.push(limitBytes);
    return compression.decompress(codec, bytes, limitBytes);
  };
  const batch = unpadded(padded(plain, 1000, ports)!, {
    ...ports,
    compression: { ...compression, decompress },
  });
  expect(gunzipSync(batch.payload()).equals(plain.payload())).toBe(true);
  expect(Math.max(...limits)).toBeLessThan(1000);
});

it('reports a damaged segment once and indexes the others, but fails an erasure', async () => {
  const { log, volume } = await start();
  await erase(log, 'r1');
  await log.close({ clean: true });
  await volume.overwrite!(`${FIRST}.log`, [{ position: 500, bytes: asciiBytes('??') }]);
  await volume.remove(`${FIRST}.owners`);
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (message: string) => void errors.push(message) };
  const again = await open(volume, { cleanShutdown: true, logger });
  for (let round = 0; round < 2; round++) {
    fill(again, 700);
    await erase(again);
  }
  expect(errors).toEqual(['a damaged segment cannot be indexed for erasure']);
  const files = await volume.list('');
  expect(files.filter((it) => it.name.endsWith('.owners') && it.sizeBytes > 0)).toHaveLength(1);
  await expect(erase(again, 'r2')).rejects.toThrow('checksum');
});

it('finds the largest timestamp that is left when the latest records are erased', async () => {
  const log = await open(mount(new MemoryDisk({ random })));
  fill(log);
  await erase(log, 'r99', 'r98');
  expect(await log.maxTimestampOffset()).toMatchObject({ offset: 146, timestampMs: START_MS + 97 });
  log.deleteRecordsBefore(at(147));
  expect(await log.maxTimestampOffset()).toMatchObject({ offset: 148, timestampMs: START_MS });
  log.deleteRecordsBefore(log.logEndOffset);
  expect(await log.maxTimestampOffset()).toBeUndefined();
});
