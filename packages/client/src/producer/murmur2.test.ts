import { createRequire } from 'node:module';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { utf8Encode } from '@odradek/protocol';
import { murmur2, partitionOfKey } from './murmur2.ts';

describe('murmur2', () => {
  // The values of the Java client's own tests.
  it.each([
    ['21', -973932308],
    ['foobar', -790332482],
    ['a-little-bit-long-string', -985981536],
    ['a-little-bit-longer-string', -1486304829],
    ['lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8', -58897971],
    ['abc', 479470107],
  ])('of %s is the same as in Java', (key, expected) => {
    expect(murmur2(utf8Encode(key))).toBe(expected);
  });

  it('gives a partition for negative hashes too', () => {
    for (let i = 0; i < 1000; i += 1) {
      const partition = partitionOfKey(utf8Encode(`key-${i}`), 7);
      expect(partition >= 0 && partition < 7).toBe(true);
    }
  });

  it('gives the same partition as the Java-compatible partitioner of KafkaJS', async () => {
    const theirs = createRequire(import.meta.url)(
      'kafkajs/src/producer/partitioners/default/murmur2',
    ) as (key: Buffer) => number;
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), (key) => {
        expect(partitionOfKey(key, 1 << 20)).toBe(
          (theirs(Buffer.from(key)) & 0x7fffffff) % (1 << 20),
        );
      }),
    );
  });
});
