/** Tests each codec with random data, and with damaged and very large data. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import * as zlib from 'node:zlib';
import { CompressionError } from '@odradek/ports';
import type { Compression, CompressionName } from '@odradek/ports';
import { runs } from '@odradek/ports/testing';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createNodeCompression } from './node.ts';
import { createPortableCompression } from './portable.ts';
import { nativeZstd, wasmZstd } from './zstd.ts';

const node = createNodeCompression();
const wasm = wasmZstd();
const native = nativeZstd(zlib);
const zstdWasm = readFileSync(
  new URL('zstd.wasm', pathToFileURL(createRequire(import.meta.url).resolve('@bokuweb/zstd-wasm'))),
);
const portable = createPortableCompression({ zstdWasm });
await portable.prepare('zstd');

interface Codec {
  compress(bytes: Uint8Array): Uint8Array;
  decompress(bytes: Uint8Array, limitBytes: number): Uint8Array;
}
const codecOf = (name: CompressionName, compression: Compression = node): Codec => ({
  compress: (bytes) => compression.compress(name, bytes),
  decompress: (bytes, limit) => compression.decompress(name, bytes, limit),
});
const codecs: [string, Codec][] = [
  ['gzip', codecOf('gzip')],
  ['snappy', codecOf('snappy')],
  ['lz4', codecOf('lz4')],
  ['zstd', codecOf('zstd')],
  ['zstd in WebAssembly', wasm],
  // snappy and lz4 use the same code in Node and in browsers.
  ['portable gzip', codecOf('gzip', portable)],
  ['portable zstd', codecOf('zstd', portable)],
  ...(native === undefined ? [] : [['zstd of Node', native] satisfies [string, Codec]]),
];

/**
 * Creates test data that resembles records: short and long runs of bytes. Some runs consist of repetitions, others do
 * not.
 */
const content = fc
  .array(
    fc.oneof(
      fc.uint8Array({ maxLength: 40 }),
      fc
        .tuple(fc.integer({ min: 0, max: 255 }), fc.integer({ min: 1, max: 400 }))
        .map(([byte, length]) => new Uint8Array(length).fill(byte)),
      fc
        .tuple(fc.uint8Array({ minLength: 1, maxLength: 20 }), fc.integer({ min: 1, max: 60 }))
        .map(([piece, times]) =>
          Uint8Array.from(
            { length: piece.length * times },
            (_, index) => piece[index % piece.length]!,
          ),
        ),
    ),
    { maxLength: 30 },
  )
  .map((pieces) => new Uint8Array(Buffer.concat(pieces)));

function noise(length: number): Uint8Array {
  let state = 0x2545f491;
  return Uint8Array.from({ length }, () => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return state;
  });
}

const kindOf = (work: () => unknown): string => {
  try {
    work();
    return 'accepted';
  } catch (error) {
    if (error instanceof CompressionError) return error.kind;
    throw error;
  }
};
const same = (left: Uint8Array, right: Uint8Array) => Buffer.compare(left, right) === 0;

describe.each(codecs)('%s', (name, codec) => {
  it('returns the original bytes up to the limit, and reports larger ones', async () => {
    await fc.assert(
      fc.property(content, (bytes) => {
        const small = codec.compress(bytes);
        expect(same(codec.decompress(small, bytes.length), bytes)).toBe(true);
        expect(same(codec.decompress(small, 1 << 24), bytes)).toBe(true);
        if (bytes.length > 0)
          expect(kindOf(() => codec.decompress(small, bytes.length - 1))).toBe('tooLarge');
      }),
    );
  });

  it.each([0, 1, 4, 11, 12, 13, 14, 32767, 32768, 32769, 65535, 65536, 65537, 131073])(
    'compresses %i bytes, compressible or not',
    (length) => {
      for (const bytes of [
        new Uint8Array(length),
        noise(length),
        noise(length).map((byte) => byte & 3),
      ]) {
        expect(same(codec.decompress(codec.compress(bytes), length), bytes)).toBe(true);
      }
    },
  );

  it('compresses 8 MiB', () => {
    const line = noise(500);
    const bytes = new Uint8Array(8 << 20);
    for (let at = 0; at + 500 <= bytes.length; at += 500) bytes.set(line.subarray(at % 499), at);
    const small = codec.compress(bytes);
    expect(small.length).toBeLessThan(bytes.length / 4);
    expect(same(codec.decompress(small, bytes.length), bytes)).toBe(true);
  });

  it('returns the same result each time, in memory that belongs to the caller', () => {
    const bytes = noise(5000).map((byte) => byte & 15);
    const [once, twice] = [codec.compress(bytes), codec.compress(bytes)];
    codec.compress(noise(70_000));
    expect(same(once, twice)).toBe(true);
    const [out, again] = [codec.decompress(once, 5000), codec.decompress(once, 5000)];
    out.fill(0);
    expect(same(again, bytes)).toBe(true);
  });

  it('throws no other error than a CompressionError for random bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 1, maxLength: 100 }), (bytes) => {
        expect(['corrupt', 'tooLarge', 'accepted']).toContain(
          kindOf(() => codec.decompress(bytes, 1 << 16)),
        );
      }),
      { numRuns: runs(200) },
    );
  });

  it('detects truncated data', () => {
    const bytes = noise(70_000).map((byte) => byte & 15);
    const small = codec.compress(bytes);
    for (const length of [
      0,
      1,
      5,
      7,
      15,
      16,
      20,
      small.length >> 1,
      small.length - 5,
      small.length - 4,
      small.length - 1,
    ]) {
      const outcome = kindOf(() => {
        if (codec.decompress(small.subarray(0, length), 70_000).length === 70_000)
          throw new Error('too much');
      });
      // Empty input is valid for LZ4 and zstd, and its content is empty.
      const isEmpty = length === 0;
      expect([length, outcome]).toEqual([
        length,
        isEmpty && outcome === 'accepted' ? 'accepted' : 'corrupt',
      ]);
    }
  });

  it('never returns more than the limit for altered data', async () => {
    const bytes = noise(3000).map((byte) => byte & 7);
    const small = codec.compress(bytes);
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.nat({ max: small.length - 1 }), fc.integer({ min: 0, max: 255 })), {
          minLength: 1,
          maxLength: 5,
        }),
        (changes) => {
          const altered = small.slice();
          for (const [at, value] of changes) altered[at] = value;
          const outcome = kindOf(() => {
            if (codec.decompress(altered, 4000).length > 4000) throw new Error('past the limit');
          });
          expect(['corrupt', 'tooLarge', 'accepted']).toContain(outcome);
        },
      ),
      { numRuns: runs(300) },
    );
  });
});

describe.each(['gzip', 'snappy', 'lz4', 'zstd'] as const)('%s', (codec) => {
  it('can be exchanged between Node and browsers', async () => {
    await fc.assert(
      fc.property(content, (bytes) => {
        const { length } = bytes;
        expect(same(portable.decompress(codec, node.compress(codec, bytes), length), bytes)).toBe(
          true,
        );
        expect(same(node.decompress(codec, portable.compress(codec, bytes), length), bytes)).toBe(
          true,
        );
      }),
    );
  });
});

describe('portable gzip', () => {
  const two = Buffer.concat([zlib.gzipSync('hello '), zlib.gzipSync('world', { level: 0 })]);
  const text = (bytes: Uint8Array) => Buffer.from(bytes).toString();

  it('reads consecutive members, at once or in pieces', () => {
    expect(text(portable.decompress('gzip', two, 1 << 20))).toBe('hello world');
    expect(text(portable.decompress('gzip', two, 11))).toBe('hello world');
  });

  it('checks the checksum and the length of each member', () => {
    const first = zlib.gzipSync('hello ').length;
    for (const at of [first - 8, first - 4, two.length - 8, two.length - 4]) {
      const altered = Uint8Array.from(two);
      altered[at]! ^= 1;
      expect(kindOf(() => portable.decompress('gzip', altered, 1 << 20))).toBe('corrupt');
      expect(kindOf(() => portable.decompress('gzip', altered, 11))).toBe('corrupt');
    }
  });
});

describe('portable zstd', () => {
  it('reports that it must be prepared first', () => {
    const fresh = createPortableCompression({ zstdWasm });
    expect(() => fresh.compress('zstd', noise(10))).toThrow("await prepare('zstd')");
    expect(() => fresh.decompress('zstd', noise(10), 10)).toThrow("await prepare('zstd')");
  });

  it('reports from where it could not be loaded, at each attempt', async () => {
    const fresh = createPortableCompression({ zstdWasm: Uint8Array.of(1, 2, 3) });
    for (let attempt = 1; attempt <= 2; attempt += 1)
      await expect(fresh.prepare('zstd')).rejects.toMatchObject({
        kind: 'unsupported',
        message: expect.stringContaining('zstd.wasm'),
        cause: expect.any(Error),
      });
    const nowhere = createPortableCompression({ zstdWasm: 'data:application/wasm,' });
    await expect(nowhere.prepare('zstd')).rejects.toThrow('data:application/wasm,');
  });
});

it('the compression of Node has no `prepare`, because it needs no preparation', () => {
  expect(Object.keys(createNodeCompression())).toEqual(['compress', 'decompress']);
});
