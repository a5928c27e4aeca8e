import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Turns } from './turns.ts';

it('gives turns in rotation', () => {
  const turns = new Turns(1);
  const order: string[] = [];
  for (const who of 'aaabbc') turns.take(who, () => order.push(who));
  for (let at = 0; at < 6; at++) turns.give(order[at]);
  expect(order.join('')).toBe('abcaba');
});

it('keeps to the count and the share, and leaves no turn unused', async () => {
  const step = fc.tuple(fc.constantFrom('take', 'take', 'give', 'leave'), fc.nat(3), fc.nat());
  await fc.assert(
    fc.property(fc.array(step, { size: 'medium' }), (steps) => {
      const turns = new Turns(4, 2);
      const running: number[] = [];
      const waiting = new Set<{ who: number; leave?: () => boolean }>();
      const usedBy = (who: number): number => running.filter((each) => each === who).length;
      for (const [action, who, at] of steps) {
        if (action === 'take') {
          const entry: { who: number; leave?: () => boolean } = { who };
          waiting.add(entry);
          entry.leave = turns.take(
            who,
            () => (expect(waiting.delete(entry)).toBe(true), running.push(who)),
          );
        } else if (action === 'give' && running.length > 0)
          turns.give(running.splice(at % running.length, 1)[0]);
        else if (action === 'leave' && waiting.size > 0) {
          const entry = [...waiting][at % waiting.size]!;
          waiting.delete(entry);
          expect([entry.leave!(), entry.leave!()]).toEqual([true, false]);
        }
        expect(running.length).toBeLessThanOrEqual(4);
        expect(usedBy(who)).toBeLessThanOrEqual(2);
        expect(turns.waitingCount).toBe(waiting.size);
        expect([...waiting].filter((it) => running.length < 4 && usedBy(it.who) < 2)).toEqual([]);
      }
    }),
  );
});

it('frees the turn of work that fails, and skips work that has left', async () => {
  const turns = new Turns(1);
  const failing = turns.run('a', () => Promise.reject(new Error('failed')));
  const left = turns.run(
    'a',
    () => Promise.resolve('ran'),
    (leave) => leave(new Error('left')),
  );
  const results = await Promise.allSettled([
    failing,
    left,
    turns.run('a', () => Promise.resolve(1)),
  ]);
  expect(results).toMatchObject([
    { reason: { message: 'failed' } },
    { reason: { message: 'left' } },
    { value: 1 },
  ]);
});
