import { describe, expect, it } from 'vitest';
import { IdleWrites } from './idle-writes.ts';

/** An event loop whose disk has proved to be fast. */
function loop() {
  const times = { now: 0, idle: 0 };
  const writes = new IdleWrites({ nowMs: () => times.now, idleMs: () => times.idle });
  /** Returns whether the write has blocked. */
  const write = (idleMs: number, diskMs: number): boolean => {
    times.idle += idleMs;
    times.now += idleMs;
    const blocks = writes.begin();
    times.now += diskMs;
    writes.end();
    return blocks;
  };
  const many = (count: number, idleMs: number, diskMs: number): boolean[] =>
    Array.from({ length: count }, () => write(idleMs, diskMs));
  return { write, many, first: many(50, 1, 0.25) };
}

describe('a write to the journal', () => {
  it('blocks an idle loop once the disk has proved to be fast', () => {
    const { first } = loop();
    expect([first[0], first.at(-1)]).toEqual([false, true]);
  });

  it('stops blocking within a millisecond when the loop gets busy', () => {
    const { write, many } = loop();
    write(1000, 0.25);
    expect(many(100, 0, 0.25).filter(Boolean)).toHaveLength(3);
  });

  it('blocks for no longer than the loop is idle', () => {
    const blocked = loop().many(1000, 0.0625, 0.25).filter(Boolean).length;
    expect(blocked).toBeGreaterThanOrEqual(250);
    expect(blocked).toBeLessThanOrEqual(254);
  });

  it('leaves a slow disk to the pool', () => {
    expect(loop().many(100, 5, 3).slice(10)).not.toContain(true);
  });

  it('goes to the pool for a hundred times as long as a stall', () => {
    const { write, many } = loop();
    write(1, 50);
    expect(many(490, 9.75, 0.25)).not.toContain(true);
    expect(many(20, 9.75, 0.25).at(-1)).toBe(true);
  });
});
