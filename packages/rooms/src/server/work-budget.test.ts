import { expect, it } from 'vitest';
import { TurnClock } from './turn-clock.testing.ts';
import { RECORDS_PER_TURN, WorkBudget, weightAfter } from './work-budget.ts';

it('gives each turn of the event loop to another of those who wait', () => {
  const clock = new TurnClock();
  const budget = new WorkBudget(clock);
  let served = '';
  for (const name of 'abc') {
    const work = (): void => {
      while (budget.take(RECORDS_PER_TURN, work)) served += name;
    };
    work();
  }
  for (let turn = 0; turn < 5; turn++) clock.turn();
  expect(served).toBe('abcabc');
});

it('never delays occasional work', () => {
  const clock = new TurnClock();
  const budget = new WorkBudget(clock);
  for (let n = 0; n < 3 * RECORDS_PER_TURN; n++) {
    expect(budget.take(1, () => {})).toBe(true);
    clock.turn();
  }
});

it('allows work that is larger than the budget, but only by itself', () => {
  const budget = new WorkBudget(new TurnClock());
  expect(budget.take(2 * RECORDS_PER_TURN, () => {})).toBe(true);
  expect(budget.take(1, () => {})).toBe(false);
});

it('weighs a row so that a batch takes about 8 ms, and forgets a single slow one', () => {
  const after = (start: number, microseconds: number): number => {
    let weight = start;
    for (let count = 0; count < 30; count++) weight = weightAfter(weight, 100, microseconds / 10);
    return Math.round(RECORDS_PER_TURN / weight);
  };
  expect([0, 5, 50, 5000].map((it) => after(1, it))).toEqual([512, 512, 160, 64]);
  expect(after(weightAfter(1, 100, 500), 5)).toBe(512);
});
