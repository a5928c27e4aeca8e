import { describe, expect, it } from 'vitest';
import { WORDS, imageOf, type Partition } from '../../../testing/image-of.ts';
import { misplacedLeaders } from './leader-balance.ts';

const led = (leader: number, over: Partition = {}): Partition => ({
  replicas: [1, 2, 3],
  leader,
  ...over,
});
const found = (
  partitions: readonly Partition[],
  percentage = 10,
  brokers?: Parameters<typeof imageOf>[1],
) => misplacedLeaders(imageOf(partitions, brokers), percentage);

describe('leaderships that return to the preferred replica', () => {
  it('are those of an in-sync broker that lacks too many of its leaderships', () => {
    expect(found([led(1), led(2), led(3)])).toEqual([{ topic: WORDS, partitions: [1, 2] }]);
    expect(found([led(1), led(1)])).toEqual([]);
  });

  it('stay where they are while the broker lacks no more than the percentage', () => {
    const nine = Array.from({ length: 9 }, () => led(1));
    expect(found([...nine, led(2)], 10)).toEqual([]);
    expect(found([...nine, led(2)], 9)).toEqual([{ topic: WORDS, partitions: [9] }]);
    expect(found([led(2)], 100)).toEqual([]);
  });

  it('are not those of a replica that is out of sync, down, or being added', () => {
    expect(found([led(2, { isr: [2, 3] })])).toEqual([]);
    expect(found([led(2, { addingReplicas: [1] })])).toEqual([]);
    const brokers = [{ id: 1, fenced: true }, { id: 2 }, { id: 3 }];
    expect(found([led(2)], 10, brokers)).toEqual([]);
  });

  it('are not those of a broker without listeners: the next replica is the preferred one', () => {
    const brokers = [{ id: 1, listeners: [] }, { id: 2 }, { id: 3 }];
    expect(found([led(2)], 10, brokers)).toEqual([]);
    expect(found([led(3)], 10, brokers)).toEqual([{ topic: WORDS, partitions: [0] }]);
  });
});
