import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isUtf8, utf8Decode, utf8Encode, utf8Length } from './utf8.ts';

const platformEncode = (text: string): Uint8Array => new TextEncoder().encode(text);
const platformDecode = (bytes: Uint8Array): string =>
  new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);

/** Any UTF-16 string, including unpaired surrogates. */
const anyUnits = fc
  .array(fc.nat({ max: 0xffff }), { maxLength: 20 })
  .map((units) => String.fromCharCode(...units));
const anyPoints = fc
  .array(fc.nat({ max: 0x10ffff }), { maxLength: 20 })
  .map((points) => String.fromCodePoint(...points));

describe('UTF-8 in JavaScript', () => {
  it('encodes like the platform, including unpaired surrogates', async () => {
    await fc.assert(
      fc.property(fc.oneof(anyUnits, anyPoints), (text) => {
        expect(Buffer.compare(utf8Encode(text), platformEncode(text))).toBe(0);
        expect(utf8Length(text)).toBe(platformEncode(text).length);
      }),
    );
  });

  it('decodes any bytes like the platform', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 64 }), (bytes) => {
        expect(utf8Decode(bytes)).toBe(platformDecode(bytes));
      }),
      { numRuns: 1000 },
    );
  });

  it('replaces each maximal invalid part with one U+FFFD', () => {
    const cases: readonly (readonly [number[], string])[] = [
      [[0xc0, 0x80], '\ufffd\ufffd'], // overlong: neither byte can start a character
      [[0xe2, 0x82], '\ufffd'], // an incomplete euro sign
      [[0xe2, 0x82, 0x41], '\ufffdA'],
      [[0xed, 0xa0, 0x80], '\ufffd\ufffd\ufffd'], // a surrogate
      [[0xf4, 0x90, 0x80, 0x80], '\ufffd\ufffd\ufffd\ufffd'], // above U+10FFFF
      [[0xf0, 0x9f, 0x98, 0x80], '😀'],
    ];
    for (const [bytes, text] of cases) expect(utf8Decode(Uint8Array.from(bytes))).toBe(text);
  });

  it('decodes a part of the bytes, and texts that need several calls of String.fromCharCode', () => {
    const long = '😀aé'.repeat(20_000);
    const bytes = Uint8Array.of(1, ...utf8Encode('häuser'), 2);
    expect(utf8Decode(bytes, 1, bytes.length - 1)).toBe('häuser');
    expect(utf8Decode(utf8Encode(long))).toBe(long);
  });
});

describe('isUtf8', () => {
  it('accepts what a strict TextDecoder does', async () => {
    const strict = new TextDecoder('utf-8', { fatal: true });
    const decodes = (bytes: Uint8Array): boolean => {
      try {
        return typeof strict.decode(bytes) === 'string';
      } catch {
        return false;
      }
    };
    const lead = fc.constantFrom(0x7f, 0x80, 0xc1, 0xc2, 0xdf, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xf5);
    const next = fc.constantFrom(0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc0);
    const sequence = fc.tuple(lead, fc.array(next, { maxLength: 3 }));
    await fc.assert(
      fc.property(fc.array(sequence, { maxLength: 2 }), (sequences) => {
        const bytes = Uint8Array.from(sequences.flat(2));
        expect(isUtf8(bytes)).toBe(decodes(bytes));
      }),
      { numRuns: 5000 },
    );
  });
});

it.each([4095, 4096, 4097, 8192, 10_000])(
  'decodes a text that begins with %i bytes of ASCII',
  (length) => {
    const ascii = Array.from({ length }, (_, at) => String.fromCharCode(32 + (at % 95))).join('');
    for (const text of [ascii, `${ascii}é😀${ascii}`]) {
      const bytes = Buffer.from(`<${text}>`);
      expect(utf8Decode(bytes, 1, bytes.length - 1)).toBe(text);
    }
  },
);
