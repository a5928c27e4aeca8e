/**
 * Tests that the files of a partition are the same in Odradek and in Apache Kafka, byte for byte. The test uses files
 * that a real Apache Kafka has written (make-golden.ts). Odradek must read these files, and derive the same indexes and
 * producer snapshots from the records. Odradek must also write identical files when it appends the same batches to a
 * new log.
 */
import { readFileSync, readdirSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createNodeCompression } from '@odradek/compression/node';
import { decodeRecord } from '@odradek/coordinator';
import {
  LogResources,
  PartitionLog,
  decodePartitionMetadata,
  defaultLogConfig,
  type LogConfig,
} from '@odradek/log';
import { createNodeClock, createNodeCrc32c, createNodeRandom } from '@odradek/node';
import { silentLogger, type Volume } from '@odradek/ports';
import {
  BatchView,
  batchesIn,
  isCrcValid,
  offset,
  recordsIn,
  setBaseOffset,
  utf8Decode,
  type RecordView,
} from '@odradek/protocol';
import { openNodeVolume } from '@odradek/storage/node';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

const GOLDEN = fileURLToPath(new URL('kafka-4.3.1', import.meta.url));
const RECOVER_BYTES_MAX = 2 ** 20;

const compression = createNodeCompression();
const crc32c = createNodeCrc32c();
const clock = createNodeClock();
const decompress = compression.decompress.bind(compression);

const MADE_AT_MS = Math.max(
  ...[
    ...readFileSync(join(GOLDEN, 'golden-segments-0.dump'), 'utf8').matchAll(/CreateTime: (\d+)/g),
  ].map((it) => Number(it[1])),
);

/** The configuration of the topics whose files are compared. */
const SEGMENTS: Partial<LogConfig> = {
  segmentBytes: 1500,
  indexIntervalBytes: 300,
  retentionMs: -1,
};

let folder: string;
let volume: Volume;
let resources: LogResources;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'odradek-golden-'));
  volume = await openNodeVolume({ directory: folder });
  resources = new LogResources({ clock, traits: volume.traits });
});
afterEach(async () => {
  resources.close();
  await volume.close();
  await rm(folder, { recursive: true, force: true });
});

const copyGolden = async (
  name: string,
  keep: (file: string) => boolean = () => true,
): Promise<void> => {
  await mkdir(join(folder, name));
  for (const file of await readdir(join(GOLDEN, name))) {
    if (keep(file)) await cp(join(GOLDEN, name, file), join(folder, name, file));
  }
};

const open = (
  topic: string,
  options: { config?: Partial<LogConfig>; cleanShutdown?: boolean } = {},
) =>
  PartitionLog.open({
    volume,
    resources,
    topic,
    partition: 0,
    topicId: decodePartitionMetadata(
      readFileSync(join(GOLDEN, `${topic}-0`, 'partition.metadata')),
    )!,
    config: { ...defaultLogConfig, ...SEGMENTS, ...options.config },
    cleanShutdown: options.cleanShutdown ?? false,
    // A producer expires a day after its last batch. So the clock shows the day on which the files were written.
    clock: { ...clock, wallTimeMs: () => MADE_AT_MS },
    random: createNodeRandom(),
    logger: silentLogger,
    crc32c,
    compression,
  });

/**
 * Returns the content of each file in hexadecimal digits, by file name. Leaves out the file that only Odradek writes.
 */
const filesOf = async (path: string): Promise<Record<string, string>> =>
  Object.fromEntries(
    (await readdir(path))
      .filter((name) => name !== 'recent-batches')
      .toSorted()
      .map((name) => [name, shown(name, readFileSync(join(path, name)))]),
  );

/**
 * Returns a snapshot with sorted producers and without its checksum, because Kafka writes the producers in the order of
 * a hash table.
 */
const shown = (name: string, bytes: Buffer): string => {
  if (!name.endsWith('.snapshot')) return bytes.toString('hex');
  const entries =
    bytes
      .subarray(SNAPSHOT_HEADER_BYTES)
      .toString('hex')
      .match(new RegExp(`.{${2 * SNAPSHOT_ENTRY_BYTES}}`, 'g')) ?? [];
  return [bytes.readInt16BE(0), ...entries.toSorted()].join('\n');
};
const SNAPSHOT_HEADER_BYTES = 10;
const SNAPSHOT_ENTRY_BYTES = 46;

const batchesOf = async (log: PartitionLog): Promise<BatchView[]> => {
  const batches: BatchView[] = [];
  for (let at = log.logStartOffset; at < log.logEndOffset;) {
    const result = await log.read(at, {
      maxBytes: RECOVER_BYTES_MAX,
      atLeastOneBatch: true,
      below: log.logEndOffset,
    });
    if (result.status !== 'ok' || result.sizeBytes === 0) break;
    for (const bytes of result.records) batches.push(...batchesIn(bytes));
    at = result.nextOffset;
  }
  return batches;
};

/** Prints a batch as kafka-dump-log does with --deep-iteration and --print-data-log. */
const dumped = (batch: BatchView): string[] => {
  const { baseSequence: base, isLogAppendTime } = batch;
  const lines = [...recordsIn(batch, decompress)].map((record) => {
    const size = (bytes: Uint8Array | null) => (bytes === null ? -1 : bytes.length);
    const sequence = base < 0 ? -1 : base + (record.offset - batch.baseOffset);
    const head = `| offset: ${record.offset} CreateTime: ${record.timestampMs} keySize: ${size(record.key)} valueSize: ${size(record.value)} sequence: ${sequence} headerKeys: [${record.headers.map((it) => it.key).join(',')}]`;
    return `${head}${batch.isControl ? markerOf(record) : `${named('key', record.key)}${named('payload', record.value)}`}`;
  });
  expect(isLogAppendTime).toBe(false);
  const codec = batch.compression ?? 'none';
  return [
    `baseOffset: ${batch.baseOffset} lastOffset: ${batch.lastOffset} count: ${batch.recordCount} baseSequence: ${base} lastSequence: ${batch.lastSequence} producerId: ${batch.producerId} producerEpoch: ${batch.producerEpoch} partitionLeaderEpoch: ${batch.leaderEpoch} isTransactional: ${batch.isTransactional} isControl: ${batch.isControl} CreateTime: ${batch.maxTimestampMs} size: ${batch.sizeBytes} magic: 2 compresscodec: ${codec} crc: ${batch.crc} isvalid: ${isCrcValid(batch, crc32c)}`,
    ...lines,
  ];
};
const named = (name: string, bytes: Uint8Array | null): string =>
  bytes === null ? '' : ` ${name}: ${utf8Decode(bytes)}`;
const markerOf = ({ key, value }: RecordView): string =>
  ` endTxnMarker: ${key![3] === 1 ? 'COMMIT' : 'ABORT'} coordinatorEpoch: ${new DataView(value!.buffer, value!.byteOffset).getInt32(2)}`;

/** The output of kafka-dump-log for the golden files, without the lines and fields about files. */
const goldenDump = (topic: string): string[] =>
  readFileSync(join(GOLDEN, `${topic}-0.dump`), 'utf8')
    .split('\n')
    .filter((line) => line.startsWith('|') || line.startsWith('baseOffset'))
    .map((line) => line.replace(/ deleteHorizonMs: \S+ position: \d+/, ''));

/**
 * The offset at which Kafka was restarted while the files were written. Kafka writes a producer snapshot when it stops.
 * At the next start, it deletes this snapshot if there is a later one.
 */
const restartOffset = (): number =>
  Number(
    readFileSync(join(GOLDEN, 'golden-segments-0/leader-epoch-checkpoint'), 'utf8')
      .trim()
      .split(' ')
      .at(-1),
  );
const stopSnapshot = (): string => `${String(restartOffset()).padStart(20, '0')}.snapshot`;
/** The file of the segment that was active at the restart. */
const segmentOfRestart = (ending: string): string =>
  readdirSync(join(GOLDEN, 'golden-segments-0'))
    .filter((name) => name.endsWith(ending) && Number.parseInt(name, 10) <= restartOffset())
    .toSorted()
    .at(-1)!;
/**
 * Expects identical files, except for the index of the segment that was active at the restart. There, Kafka began to
 * count the bytes between two index entries from zero again. Odradek scans a small segment again and continues the
 * count. So its index has all entries of Kafka's index, and possibly more.
 */
const expectSameFiles = (ours: Record<string, string>, golden: Record<string, string>): void => {
  const index = segmentOfRestart('.index');
  expect(entriesOf(ours[index]!)).toEqual(expect.arrayContaining([...entriesOf(golden[index]!)]));
  expect({ ...ours, [index]: golden[index] }).toEqual(golden);
};
const entriesOf = (index: string): readonly string[] => index.match(/.{16}/g) ?? [];

describe('a log that Apache Kafka wrote', () => {
  it.each(['golden-segments', 'golden-compacted'])('is read completely: %s', async (topic) => {
    await copyGolden(`${topic}-0`);
    const log = await open(topic, { cleanShutdown: true });
    const batches = await batchesOf(log);
    expect(batches.flatMap(dumped)).toEqual(goldenDump(topic));
    expect(log.logEndOffset).toBe(batches.at(-1)!.nextOffset);
    await log.close({ clean: true });
  });

  it('can be searched by timestamp and epoch, and has its transactions and producers', async () => {
    await copyGolden('golden-segments-0');
    const log = await open('golden-segments', { cleanShutdown: true });
    const batches = await batchesOf(log);
    log.setHighWatermark(log.logEndOffset);
    const records = batches.flatMap((batch) =>
      batch.isControl ? [] : [...recordsIn(batch, decompress)],
    );
    for (const { timestampMs } of records) {
      const first = records.find((it) => it.timestampMs >= timestampMs)!;
      expect(await log.offsetForTimestamp(timestampMs, log.logEndOffset)).toMatchObject({
        offset: first.offset,
        timestampMs: first.timestampMs,
      });
    }
    const secondEpoch = batches.find((it) => it.leaderEpoch > 0)!;
    expect(log.latestEpoch).toBe(secondEpoch.leaderEpoch);
    expect(log.endOffsetForEpoch(batches[0]!.leaderEpoch)).toEqual({
      epoch: 0,
      endOffset: secondEpoch.baseOffset,
    });
    expect(log.lastStableOffset).toBe(log.logEndOffset);
    const aborted = await log.abortedTransactions(offset(0), log.logEndOffset);
    const abortedValues = records.filter(
      (it) => it.value !== null && utf8Decode(it.value).endsWith('-abort'),
    );
    expect(aborted.map((it) => it.firstOffset)).toEqual(abortedValues.map((it) => it.offset));
    const producers = new Set(batches.map((it) => it.producerId));
    expect(new Set(log.producerStates().map((it) => it.producerId))).toEqual(producers);
    await log.close({ clean: true });
  });

  it('is not changed when it is opened and closed, except for an outdated snapshot', async () => {
    await copyGolden('golden-segments-0');
    await (await open('golden-segments', { cleanShutdown: true })).close({ clean: true });
    const { [stopSnapshot()]: removed, ...rest } = await filesOf(join(GOLDEN, 'golden-segments-0'));
    expect(removed).toBeDefined();
    expect(await filesOf(join(folder, 'golden-segments-0'))).toEqual(rest);
  });

  it('gets the same indexes and snapshots again when only its segments are left', async () => {
    await copyGolden(
      'golden-segments-0',
      (file) => file.endsWith('.log') || file === 'partition.metadata',
    );
    await (await open('golden-segments')).close({ clean: true });
    const { [stopSnapshot()]: _, ...golden } = await filesOf(join(GOLDEN, 'golden-segments-0'));
    expectSameFiles(await filesOf(join(folder, 'golden-segments-0')), golden);
  });

  it('has readable records of groups and offsets', async () => {
    await copyGolden('__consumer_offsets-0');
    const log = await open('__consumer_offsets', { cleanShutdown: true, config: defaultLogConfig });
    const records = (await batchesOf(log)).flatMap((batch) => [...recordsIn(batch, decompress)]);
    const decoded = records.map(({ key, value }) => decodeRecord(key!, value));
    expect(decoded.map((it) => it.type)).not.toContain('unknown');
    expect(decoded).toContainEqual(
      expect.objectContaining({ groupId: 'golden-group', topic: 'golden-compacted', partition: 0 }),
    );
    await log.close({ clean: true });
  });
});

describe('a log of Odradek', () => {
  it('has the same files as that of Apache Kafka, byte for byte, after the same batches', async () => {
    await copyGolden('golden-segments-0', (file) => file === 'partition.metadata');
    const golden = join(GOLDEN, 'golden-segments-0');
    const logs = (await readdir(golden)).filter((name) => name.endsWith('.log')).toSorted();
    const bytes = logs.map((name) => Uint8Array.from(readFileSync(join(golden, name))));
    let log = await open('golden-segments');
    for (const batch of bytes.flatMap((it) => [...batchesIn(it)])) {
      if (batch.baseOffset === restartOffset()) {
        await log.close({ clean: true });
        log = await open('golden-segments', { cleanShutdown: true });
      }
      // The batch as the client had sent it.
      const sent = new BatchView(Uint8Array.from(batch.slice()));
      setBaseOffset(sent, offset(0));
      const outcome = log.appendAsLeader(sent.bytes, {
        leaderEpoch: batch.leaderEpoch,
        origin: batch.isControl ? 'coordinator' : 'client',
      });
      expect(outcome).toMatchObject({ status: 'appended', baseOffset: batch.baseOffset });
      log.setHighWatermark(log.logEndOffset);
    }
    await log.close({ clean: true });
    expectSameFiles(await filesOf(join(folder, 'golden-segments-0')), await filesOf(golden));
  });
});
