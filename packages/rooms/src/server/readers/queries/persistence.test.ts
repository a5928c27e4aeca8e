import type { Clock } from '@odradek/ports';
import { expect, it, vi } from 'vitest';
import { SHOW_ALL } from './answer.ts';
import { Persistence } from './persistence.ts';

function start(onStarved?: () => void) {
  let nowMs = 0;
  const persistence = new Persistence({ monotonicMs: () => nowMs } as Clock, onStarved);
  /** Has a setback at each of these times, and returns which of them the answer has survived. */
  const setBackAt = (...times: number[]): boolean[] =>
    times.map((timeMs) => {
      nowMs = timeMs;
      return persistence.survives();
    });
  return { persistence, setBackAt };
}

it('begins with the third setback, but not within a short burst', () => {
  expect(start().setBackAt(0, 5000, 9000)).toEqual([false, false, true]);
  expect(start().setBackAt(500, 501, 502, 1499, 1500)).toEqual([false, false, false, false, true]);
});

it('never begins for a page of an earlier release, which is told once in each long wait', () => {
  const onStarved = vi.fn<() => void>();
  const { persistence, setBackAt } = start(onStarved);
  expect(setBackAt(0, 1000, 2000, 9999)).not.toContain(true);
  expect(onStarved).toHaveBeenCalledTimes(0);
  expect(setBackAt(10_000, 30_000)).not.toContain(true);
  expect(onStarved).toHaveBeenCalledTimes(1);
  persistence.onComplete();
  setBackAt(40_000, 45_000, 50_000);
  expect(onStarved).toHaveBeenCalledTimes(2);
});

it('counts anew when the answer has been complete', () => {
  const { persistence, setBackAt } = start();
  setBackAt(0, 1000, 2000);
  persistence.onComplete();
  expect(setBackAt(3000, 4000, 5000)).toEqual([false, false, true]);
});

it('begins at once after two emptied lists, until the answer has kept up for a minute', () => {
  const { persistence, setBackAt } = start();
  for (const timeMs of [0, 10_000]) {
    expect(setBackAt(timeMs, timeMs + 500)).toEqual([false, false]);
    persistence.onListEmptied();
    persistence.onComplete();
  }
  expect(setBackAt(70_000)).toEqual([true]);
  persistence.onComplete();
  expect(setBackAt(71_000)).toEqual([false]);
});

it('needs another pass until that begins, whatever setbacks come first', () => {
  const { persistence, setBackAt } = start();
  setBackAt(0, 1000, 2000);
  persistence.askForAnotherPass();
  expect([...setBackAt(3000), persistence.needsAnotherPass]).toEqual([true, true]);
  persistence.beginPass(SHOW_ALL);
  expect([persistence.isOn, persistence.needsAnotherPass]).toEqual([true, false]);
});

it('replaces only the view of the present pass', () => {
  const { persistence } = start();
  const row = { value: new Uint8Array(1) } as never;
  const views = [persistence.beginPass(SHOW_ALL), persistence.beginPass(SHOW_ALL)];
  persistence.replaceView(() => undefined);
  expect(views.map((view) => view(row))).toEqual([row, undefined]);
});
