/**
 * Creates record batches like those that a faulty or malicious producer could send. Even the damaged batches have
 * correct checksums, so only the parser can detect the damage. Some batches have damaged records inside valid
 * compressed data. Other batches are small, and decompress to a very large size.
 */
import type { Compression, CompressionName, Crc32c } from '@odradek/ports';
import { BATCH_HEADER_BYTES, BatchView, buildBatch } from '@odradek/protocol';
import { damaged, type Randomness } from '@odradek/protocol/testing';

export const CODECS: readonly (CompressionName | undefined)[] = [
  undefined,
  'gzip',
  'snappy',
  'lz4',
  'zstd',
];

export interface BatchTools {
  readonly crc32c: Crc32c;
  readonly compression: Compression;
}

const CRC_AT = 17;
const ATTRIBUTES_AT = 21;
const LENGTH_AT = 8;
const LENGTH_OVERHEAD_BYTES = 12;

export const validBatch = (
  randomness: Randomness,
  { crc32c, compression }: BatchTools,
): Uint8Array => {
  const codec = randomness.pick(CODECS);
  const isIdempotent = randomness.oneIn(3);
  return buildBatch({
    records: Array.from({ length: 1 + randomness.below(6) }, (_, n) => ({
      timestampMs: 1_700_000_000_000 + n,
      key: randomness.oneIn(3) ? null : bytesOf(randomness.below(8), randomness),
      value: randomness.oneIn(8) ? null : bytesOf(randomness.below(60), randomness),
      headers: Array.from({ length: randomness.oneIn(4) ? 2 : 0 }, () => ({
        key: 'h',
        value: bytesOf(3, randomness),
      })),
    })),
    isTransactional: randomness.oneIn(20),
    isControl: randomness.oneIn(40),
    ...(isIdempotent
      ? { producerId: randomness.below(4), producerEpoch: 0, baseSequence: randomness.below(6) }
      : {}),
    ...(codec === undefined
      ? {}
      : { compress: { codec, compress: (name, bytes) => compression.compress(name, bytes) } }),
    crc32c,
  });
};

/** Returns a damaged batch with a correct checksum. */
export const damagedBatch = (randomness: Randomness, tools: BatchTools): Uint8Array => {
  const batch = validBatch(randomness, tools);
  switch (randomness.below(4)) {
    case 0: {
      // Damages the header fields or the compressed payload.
      const tail = damaged(batch.subarray(ATTRIBUTES_AT), randomness);
      return withChecksum(batch, tail, tools.crc32c, randomness);
    }
    case 1:
    case 2: {
      // Damages the records in a payload that can be decompressed.
      const view = new BatchView(batch);
      const { compression: codec } = view;
      const payload = batch.subarray(BATCH_HEADER_BYTES);
      const records =
        codec === undefined ? payload : tools.compression.decompress(codec, payload, 1_000_000);
      const wrong = damaged(records, randomness);
      const compressed = codec === undefined ? wrong : tools.compression.compress(codec, wrong);
      return withChecksum(
        batch,
        concat(batch.subarray(ATTRIBUTES_AT, BATCH_HEADER_BYTES), compressed),
        tools.crc32c,
        randomness,
      );
    }
    default: {
      // Names another codec than the one that was used, or appends another batch, or a part of it.
      const twice = concat(batch, validBatch(randomness, tools));
      if (randomness.oneIn(2))
        return twice.subarray(0, twice.length - randomness.below(batch.length));
      const tail = batch.slice(ATTRIBUTES_AT);
      tail[1] = (tail[1]! & ~7) | randomness.below(8);
      return withChecksum(batch, tail, tools.crc32c, randomness);
    }
  }
};

/**
 * Joins the start of a batch and a changed rest, and writes the length and the checksum of the result. Sometimes the
 * length is wrong on purpose.
 */
const withChecksum = (
  batch: Uint8Array,
  tail: Uint8Array,
  crc32c: Crc32c,
  randomness: Randomness,
): Uint8Array => {
  const whole = concat(batch.subarray(0, ATTRIBUTES_AT), tail);
  const view = new DataView(whole.buffer);
  view.setInt32(
    LENGTH_AT,
    whole.length - LENGTH_OVERHEAD_BYTES + (randomness.oneIn(20) ? randomness.below(9) - 4 : 0),
  );
  view.setUint32(CRC_AT, crc32c(whole.subarray(ATTRIBUTES_AT)));
  return whole;
};

/** A batch whose payload decompresses to `decompressedBytes` zeros. It contains no valid records. */
export const bomb = (
  codec: CompressionName,
  decompressedBytes: number,
  { crc32c, compression }: BatchTools,
): Uint8Array =>
  buildBatch({
    records: [{ timestampMs: 0, value: new Uint8Array(1) }],
    compress: {
      codec,
      compress: () => compression.compress(codec, new Uint8Array(decompressedBytes)),
    },
    crc32c,
  });

const bytesOf = (length: number, randomness: Randomness): Uint8Array =>
  Uint8Array.from({ length }, () => randomness.below(256));

const concat = (...parts: readonly Uint8Array[]): Uint8Array => {
  const bytes = new Uint8Array(parts.reduce((sum, it) => sum + it.length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
};
