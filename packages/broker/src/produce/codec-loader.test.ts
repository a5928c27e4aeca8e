import type { Compression, CompressionName } from '@odradek/ports';
import { buildBatch, crc32cJs } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { CodecLoader } from './codec-loader.ts';

const compression: Compression = { compress: (_, bytes) => bytes, decompress: (_, bytes) => bytes };
const requestWith = (...codecs: readonly (CompressionName | undefined)[]) => ({
  topicData: codecs.map((codec) => {
    const records = buildBatch({
      records: [{ timestampMs: 0, key: null, value: new Uint8Array(1) }],
      crc32c: crc32cJs,
      ...(codec && { compress: { codec, compress: compression.compress } }),
    });
    return { name: 't', partitionData: [{ index: 0, records }] };
  }),
});

/** Returns undefined if the request did not have to wait, and otherwise a promise. */
const waitOf = (loader: CodecLoader, request: ReturnType<typeof requestWith>) =>
  loader.whenLoaded(request, 1, [], () => undefined);

it('a produce request waits for each codec that its batches need, but only once', async () => {
  const prepared: string[] = [];
  const loader = new CodecLoader({
    ...compression,
    prepare(codec) {
      prepared.push(codec);
      return codec === 'zstd' ? Promise.reject(new Error('offline')) : Promise.resolve();
    },
  });
  expect(waitOf(loader, requestWith(undefined))).toBeUndefined();
  await waitOf(loader, requestWith('gzip', undefined, 'lz4'));
  expect(waitOf(loader, requestWith('lz4', 'gzip'))).toBeUndefined();
  expect(prepared).toEqual(['gzip', 'lz4']);
  // A codec that could not be loaded is tried again.
  await waitOf(loader, requestWith('zstd', 'gzip'));
  await waitOf(loader, requestWith('zstd'));
  expect(prepared).toEqual(['gzip', 'lz4', 'zstd', 'zstd']);
});

it('a host whose codecs are ready does not delay requests', () => {
  expect(waitOf(new CodecLoader(compression), requestWith('gzip'))).toBeUndefined();
});
