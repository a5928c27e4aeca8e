/** Tests Produce requests that arrive while the broker is still loading a compression codec, as it does in a browser. */
import { CompressionError, type Compression } from '@odradek/ports';
import {
  ErrorCode,
  ZERO_UUID,
  buildBatch,
  crc32cJs,
  encodeRequest,
  utf8Encode,
} from '@odradek/protocol';
import { expect, it, onTestFinished } from 'vitest';
import { api } from '../testing/api.ts';
import { batchOf } from '../testing/records.ts';
import { createTopic } from '../testing/stories.ts';
import { join, startTestBroker, type TestClient } from '../testing/test-broker.ts';

const VERSION = 9;
const unchanged: Compression = { compress: (_, bytes) => bytes, decompress: (_, bytes) => bytes };

const compressed = (codec: 'gzip' | 'zstd'): Uint8Array =>
  buildBatch({
    records: [{ timestampMs: 0, key: null, value: utf8Encode(codec) }],
    crc32c: crc32cJs,
    compress: { codec, compress: unchanged.compress },
  });

const requestOf = (records: Uint8Array) => ({
  transactionalId: null,
  acks: -1,
  timeoutMs: 5_000,
  topicData: [{ name: 'words', topicId: ZERO_UUID, partitionData: [{ index: 0, records }] }],
});

async function produce(client: TestClient, records: Uint8Array) {
  const { responses } = await client.request(api.produce, VERSION, requestOf(records));
  return responses[0]!.partitionResponses[0]!;
}

/** Resolves with the offset that the batch got. */
const send = async (client: TestClient, records: Uint8Array): Promise<number> =>
  (await produce(client, records)).baseOffset;

/** The broker has gzip at once. The download of zstd lasts until the test ends it. */
async function start(topicConfig: Readonly<Record<string, string>> = {}) {
  const download = { finish: (): void => {}, fail: (): void => {} };
  const zstd = new Promise<void>((resolve, reject) => {
    download.finish = resolve;
    download.fail = () => reject(new Error('offline'));
  });
  // The download may fail before the broker has asked for it.
  zstd.catch(() => {});
  let hasZstd = false;
  const ifLoaded: Compression['compress'] = (codec, bytes) => {
    if (codec === 'zstd' && !hasZstd)
      throw new CompressionError('unsupported', 'zstd is not loaded');
    return bytes;
  };
  const broker = await startTestBroker({
    compression: {
      compress: ifLoaded,
      decompress: ifLoaded,
      async prepare(codec) {
        if (codec !== 'zstd') return;
        await zstd;
        hasZstd = true;
      },
    },
  });
  onTestFinished(() => broker.stop());
  const client = broker.connect();
  await createTopic(client, 'words', 1, topicConfig);
  return { broker, client, download };
}

it('later batches of the connection do not overtake a batch that waits for its codec', async () => {
  const { client, download } = await start();
  const batches = [compressed('zstd'), batchOf(['plain']), compressed('gzip'), batchOf(['plain'])];
  const offsets = Promise.all(batches.map((batch) => send(client, batch)));
  download.finish();
  expect(await offsets).toEqual([0, 1, 2, 3]);
});

it('other connections do not wait for the codec', async () => {
  const { broker, client, download } = await start();
  const waiting = send(client, compressed('zstd'));
  expect(await send(broker.connect(), batchOf(['plain']))).toBe(0);
  download.finish();
  expect(await waiting).toBe(1);
});

it('the connection continues when the download of the codec fails', async () => {
  const { client, download } = await start();
  const waiting = produce(client, compressed('zstd'));
  const later = send(client, batchOf(['plain']));
  download.fail();
  expect((await waiting).errorMessage).toContain('zstd is not loaded');
  expect(await later).toBe(0);
});

it("an uncompressed batch waits for the codec of the topic's compression.type", async () => {
  const { client, download } = await start({ 'compression.type': 'zstd' });
  const waiting = send(client, batchOf(['plain']));
  download.finish();
  expect(await waiting).toBe(0);
});

it("a batch is refused with the reason when the topic's codec cannot be loaded", async () => {
  const { client, download } = await start({ 'compression.type': 'zstd' });
  const waiting = produce(client, batchOf(['plain']));
  download.fail();
  expect(await waiting).toMatchObject({
    errorCode: ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
    errorMessage: expect.stringContaining('zstd is not loaded'),
  });
});

it('a waiting batch stays intact when the transport reuses its buffer', async () => {
  const { client, download } = await start();
  const header = { correlationId: 1_000, clientId: 'test' };
  const buffer = join(
    encodeRequest(api.produce.request, VERSION, header, requestOf(compressed('zstd'))),
  );
  client.sendBytes(buffer);
  buffer.fill(0);
  download.finish();
  // Offset 0 is taken only if the broker has accepted the first batch.
  expect(await send(client, compressed('zstd'))).toBe(1);
});
