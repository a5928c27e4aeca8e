import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { burstMax, inBursts } from './in-bursts.ts';

it('does single work within two turns, and a stream of work in bursts and in order', async () => {
  const add = inBursts();
  const done: number[] = [];
  add(() => done.push(0));
  await nextTurn();
  await nextTurn();
  expect(done).toEqual([0]);
  const counts = new Set<number>();
  const length = 2 * burstMax + 10;
  for (let number = 1; number < length; number++) {
    add(() => done.push(number));
    await nextTurn();
    counts.add(done.length);
  }
  expect([...counts]).toEqual([1, 1 + burstMax, 1 + 2 * burstMax]);
  await nextTurn();
  expect(done).toEqual(Array.from({ length }, (_, number) => number));
});
