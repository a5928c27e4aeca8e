/**
 * Tests a broker whose disk is full. The test mounts a small file system and fills it while the broker writes.
 * failed-flush.test.ts simulates other errors of a disk.
 */
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Admin, Producer } from '@odradek/client';
import { ErrorCode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { batchOf, batchOfBytes, valuesIn } from '../support/batches.ts';
import { BrokerProcess } from '../support/broker-process.ts';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { smallDisk } from '../support/small-disk.ts';
import { createTopic, fetchOnce, offsetOf, produce } from '../support/steps.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { WireClient } from '../support/wire-client.ts';

const DISK_BYTES = 24 * 1024 * 1024;
const BATCH_BYTES = 256 * 1024;
const TOPICS_MAX = 500;

it('a broker with a full disk refuses new records, serves the stored ones and loses no acknowledged record', async () => {
  await using disk = await smallDisk(DISK_BYTES);
  const options = { dataDirectory: join(disk.path, 'data') };
  const ballast = join(disk.path, 'ballast');
  await using broker = await BrokerProcess.start(options);
  const writer = await WireClient.connect(broker.kafka);
  const reader = await WireClient.connect(broker.kafka);
  await createTopic(writer, 'large');
  // Takes up space until the end, so that removing it makes room.
  await writeFile(ballast, Buffer.alloc(4 * 2 ** 20));
  await createTopic(writer, 'other');
  expect((await produce(writer, 'other', 0, batchOf('a', 'b'))).errorCode).toBe(ErrorCode.NONE);
  // Writes more than the disk can hold, four batches at a time. Another client continues to read.
  let acknowledged = 0;
  let refusal: number = ErrorCode.NONE;
  for (let round = 0; refusal === ErrorCode.NONE; round++) {
    expect(round * 4 * BATCH_BYTES).toBeLessThan(2 * DISK_BYTES);
    const answers = await Promise.all(
      [0, 1, 2, 3].map((i) =>
        produce(writer, 'large', 0, batchOfBytes(BATCH_BYTES, round * 4 + i)),
      ),
    );
    for (const { errorCode, baseOffset } of answers) {
      if (errorCode === ErrorCode.NONE) acknowledged = Math.max(acknowledged, baseOffset + 1);
      else refusal = errorCode;
    }
    expect(valuesIn((await fetchOnce(reader, 'other', 0, 0)).records)).toEqual(['a', 'b']);
  }
  expect(acknowledged).toBeGreaterThan(40);
  expect(refusal).toBe(ErrorCode.KAFKA_STORAGE_ERROR);
  expect(broker.stderr).toMatch(/partition large-0 is offline.*ENOSPC.*free some space/);
  await disk.fill();
  // The other partition also goes offline at its next write. Until then its records can be read.
  expect((await produce(writer, 'other', 0, batchOfBytes(BATCH_BYTES))).errorCode).toBe(
    ErrorCode.KAFKA_STORAGE_ERROR,
  );
  // Topics can be created until the metadata log needs more space. Created topics must not be lost.
  const created: string[] = [];
  const createTopics = async (): Promise<void> => {
    for (let n = 0; n < TOPICS_MAX; n++) {
      await createTopic(writer, `more-${n}`);
      created.push(`more-${n}`);
    }
  };
  await expect(createTopics()).rejects.toThrow();
  writer.close();
  reader.close();
  if (!broker.hasExited) await broker.kill('SIGTERM');

  // If the disk is still full at the next start, the broker serves only readers.
  await using again = await BrokerProcess.start(options);
  const client = await WireClient.connect(again.kafka);
  expect((await produce(client, 'other', 0, batchOf('early'))).errorCode).toBe(
    ErrorCode.KAFKA_STORAGE_ERROR,
  );
  expect(await (await fetch(`${again.http}/readyz?verbose`)).text()).toContain(
    'can be read but not written',
  );
  expect(valuesIn((await fetchOnce(client, 'other', 0, 0)).records).slice(0, 2)).toEqual([
    'a',
    'b',
  ]);
  for (const topic of created)
    expect((await offsetOf(client, topic, 0, -1)).errorCode).toBe(ErrorCode.NONE);
  const end = await offsetOf(client, 'large', 0, -1);
  expect(end.errorCode).toBe(ErrorCode.NONE);
  expect(end.offset).toBeGreaterThanOrEqual(acknowledged);
  for (let at = 0; at < acknowledged; at++) {
    const { records, errorCode } = await fetchOnce(client, 'large', 0, at, 1);
    expect([at, errorCode]).toEqual([at, ErrorCode.NONE]);
    expect(Buffer.compare(records!.subarray(61), batchOfBytes(BATCH_BYTES, at).subarray(61))).toBe(
      0,
    );
  }
  await rm(ballast);
  await until(() => again.stderr.includes('has room again'));
  expect((await produce(client, 'other', 0, batchOf('c'))).errorCode).toBe(ErrorCode.NONE);
  expect(await again.kill('SIGTERM')).toEqual({ code: 0, signal: null });
});

it('partitions and the metadata log continue on their own after space was freed', async () => {
  await using disk = await smallDisk(DISK_BYTES);
  await using broker = await BrokerProcess.start({ dataDirectory: join(disk.path, 'data') });
  const client = await WireClient.connect(broker.kafka);
  await createTopic(client, 'words');
  expect((await produce(client, 'words', 0, batchOf('before'))).errorCode).toBe(ErrorCode.NONE);
  const status = async (path: string): Promise<number> => (await fetch(broker.http + path)).status;
  expect(await status('/readyz')).toBe(200);
  await disk.fill();
  expect([await status('/readyz'), await status('/readyz?reads')]).toEqual([503, 200]);
  expect((await produce(client, 'words', 0, batchOfBytes(BATCH_BYTES))).errorCode).toBe(
    ErrorCode.KAFKA_STORAGE_ERROR,
  );
  // The metadata log waits. A request for a new topic times out, and the topic is created later.
  const refused: string[] = [];
  for (let n = 0; refused.length === 0 && n < TOPICS_MAX; n++)
    await createTopic(client, `late-${n}`).catch(() => refused.push(`late-${n}`));
  expect(refused).toHaveLength(1);
  const ready = (): Promise<Response> => fetch(`${broker.http}/readyz?verbose`);
  await until(async () =>
    /topics cannot be created, changed or deleted/.test(await (await ready()).text()),
  );
  await disk.freeSpace();
  await until(async () => {
    const { problems } = (await (await ready()).json()) as { readonly problems: readonly string[] };
    return problems.length === 0;
  });
  expect(await status('/readyz')).toBe(200);
  expect((await produce(client, 'words', 0, batchOf('after'))).errorCode).toBe(ErrorCode.NONE);
  for (const [at, value] of ['before', 'after'].entries())
    expect(valuesIn((await fetchOnce(client, 'words', 0, at)).records)).toEqual([value]);
  expect((await offsetOf(client, refused[0]!, 0, -1)).errorCode).toBe(ErrorCode.NONE);
  expect(await broker.kill('SIGTERM')).toEqual({ code: 0, signal: null });
});

it('a broker of a cluster returns to the ISR after its full disk was freed', async () => {
  await using folder = await temporaryFolder();
  await using disk = await smallDisk(DISK_BYTES, join(folder.path, 'broker-2'));
  await using cluster = await ClusterProcesses.start({ folder: folder.path });
  const client = cluster.connect();
  const admin = new Admin(client);
  await admin.createTopic({ name: 'words', partitions: 3, replicationFactor: 3 });
  await cluster.whenInSync(admin, 'words');
  await disk.fill();
  const producer = new Producer(client);
  const value = new Uint8Array(BATCH_BYTES);
  const send = (): Promise<unknown> =>
    Promise.all([0, 1, 2].map((partition) => producer.send('words', { partition, value })));
  await send();
  await until(async () => {
    const { partitions } = await admin.describeTopic('words');
    return partitions.every(({ isrNodes }) => !isrNodes.includes(2));
  });
  await send();
  await disk.freeSpace();
  await cluster.whenInSync(admin, 'words');
  await send();
  expect((await admin.listOffsets('words', 'latest')).map(({ offset }) => offset)).toEqual([
    3, 3, 3,
  ]);
  expect(cluster.broker(2).hasExited).toBe(false);
  client.close();
});
