/** Tests the limit on how many bytes the broker decompresses for one request. */
import { CompressionError, type Compression } from '@odradek/ports';
import { describe, expect, it } from 'vitest';
import { DecompressionLimit } from './decompression-limit.ts';

/**
 * A simulated codec: the first byte of a compressed text is its decompressed size. `limits` has the limit of each call.
 */
const counting = () => {
  const limits: number[] = [];
  const compression: Compression = {
    compress: (_, bytes) => bytes,
    decompress(_, bytes, limitBytes) {
      limits.push(limitBytes);
      if (bytes[0]! > limitBytes) throw new CompressionError('tooLarge', 'too large');
      return new Uint8Array(bytes[0]!);
    },
  };
  return { limits, decompressionLimit: new DecompressionLimit(compression) };
};

const packed = (bytes: number): Uint8Array => Uint8Array.of(bytes);

describe('the decompression limit of a request', () => {
  it('applies to all its batches together', () => {
    const { limits, decompressionLimit } = counting();
    decompressionLimit.within(100, () => {
      expect(decompressionLimit.decompress('zstd', packed(60), 80)).toHaveLength(60);
      expect(decompressionLimit.decompress('zstd', packed(40), 80)).toHaveLength(40);
      expect(() => decompressionLimit.decompress('zstd', packed(1), 80)).toThrow(CompressionError);
    });
    expect(limits).toEqual([80, 40]);
  });

  it('is used up by a batch that exceeds it, and later batches are rejected without being decompressed', () => {
    const { limits, decompressionLimit } = counting();
    decompressionLimit.within(100, () => {
      expect(() => decompressionLimit.decompress('zstd', packed(200), 500)).toThrow(
        CompressionError,
      );
      for (let n = 0; n < 10; n++)
        expect(() => decompressionLimit.decompress('zstd', packed(1), 500)).toThrow(
          CompressionError,
        );
    });
    expect(limits).toEqual([100]);
  });

  it('does not apply outside the request', () => {
    const { limits, decompressionLimit } = counting();
    expect(() =>
      decompressionLimit.within(1, () => {
        throw new Error('a defect');
      }),
    ).toThrow('a defect');
    expect(decompressionLimit.decompress('gzip', packed(200), 500)).toHaveLength(200);
    expect(limits).toEqual([500]);
  });
});
