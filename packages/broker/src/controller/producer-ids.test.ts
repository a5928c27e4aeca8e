import { expect, it } from 'vitest';
import { PRODUCER_ID_BLOCK_SIZE } from '../limits.ts';
import { seededRandom } from '../testing/test-broker.ts';
import { ProducerIdBlocks, firstProducerId } from './producer-ids.ts';

it('the producer ids of a new cluster begin at a random block, far from those of Apache Kafka', () => {
  const random = seededRandom(1);
  const always = (uint32: number) => ({ ...random, uint32: () => uint32 });
  const firsts = [
    firstProducerId(always(0)),
    firstProducerId(always(2 ** 32 - 1)),
    ...Array.from({ length: 1_000 }, () => firstProducerId(random)),
  ];
  expect(new Set(firsts).size).toBe(firsts.length);
  for (const first of firsts) {
    expect(first % PRODUCER_ID_BLOCK_SIZE).toBe(0);
    expect(first).toBeGreaterThanOrEqual(2 ** 32);
    expect(first).toBeLessThan(2 ** 52);
  }
});

it('controllers that start from the same stored id allocate different blocks, and each continues after its own', () => {
  const random = seededRandom(2);
  const firsts = new Set<number>();
  for (const stored of [0, 7_000, 2 ** 52 - 496, 2 ** 52 + 504])
    for (let start = 0; start < 250; start++) {
      const blocks = new ProducerIdBlocks(random);
      const first = blocks.choose(stored, PRODUCER_ID_BLOCK_SIZE);
      const end = first + PRODUCER_ID_BLOCK_SIZE;
      expect(first % PRODUCER_ID_BLOCK_SIZE).toBe(0);
      expect(first).toBeGreaterThanOrEqual(2 ** 32);
      expect(first).toBeLessThan(2 ** 52 + 2 ** 33);
      expect(blocks.choose(end, PRODUCER_ID_BLOCK_SIZE)).toBe(end);
      firsts.add(first);
    }
  expect(firsts.size).toBe(1_000);
});

it('a block that was not committed does not make the controller trust the stored id', () => {
  const blocks = new ProducerIdBlocks(seededRandom(3));
  blocks.choose(5_000, PRODUCER_ID_BLOCK_SIZE);
  expect(blocks.choose(5_000, PRODUCER_ID_BLOCK_SIZE)).toBeGreaterThanOrEqual(2 ** 32);
});
