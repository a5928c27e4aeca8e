import { expect, it } from 'vitest';
import { Schedule } from './schedule.ts';

it('names the actors that come next, and those with the same time in the order of their records', () => {
  const ids = Array.from({ length: 300 }, (_, at) => String(at));
  const schedule = new Schedule(new Map(ids.slice(0, 200).map((id) => [id, Number(id) % 3])));
  for (const id of ids.slice(200)) schedule.set(id, Number(id) % 3);
  const expected = [0, 1].flatMap((dueMs) => ids.filter((id) => Number(id) % 3 === dueMs));
  for (const [at, id] of expected.entries()) {
    expect(schedule.upcoming(1, 20)).toEqual(expected.slice(at, at + 20));
    schedule.set(id, Infinity);
    expect(schedule.first?.[1]).toBe(expected[at + 1] ?? '2');
  }
});
