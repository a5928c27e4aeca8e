import type { Cluster } from '@odradek/client';
import type { LocalLeader } from '@odradek/ports';
import { crc32cJs } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { TurnClock } from '../turn-clock.testing.ts';
import { RECORDS_PER_TURN, WorkBudget } from '../work-budget.ts';
import { DirectPort } from './direct-port.ts';
import { idle } from './partition.testing.ts';

it('takes one large batch in a turn if several partitions commit together, and a small one at once', async () => {
  const clock = new TurnClock();
  const cluster = { host: { clock, crc32c: crc32cJs } } as unknown as Cluster;
  const budget = new WorkBudget(clock);
  const taken: string[] = [];
  const sizes = {
    first: RECORDS_PER_TURN,
    second: RECORDS_PER_TURN,
    third: RECORDS_PER_TURN,
    small: 1,
  };
  for (const [topic, size] of Object.entries(sizes)) {
    const leader = {
      isLeading: true,
      lastStableOffset: size,
      watch() {},
      append: () => ({ status: 'appended', baseOffset: 0, logAppendTimeMs: -1 }),
    } as unknown as LocalLeader;
    const handler = { onCommitted: () => taken.push(topic) > 0, onProgress() {} };
    const port = new DirectPort(leader, { topic, partition: 0 }, cluster, handler, budget);
    const record = { offset: -1, timestampMs: 0, key: null, value: null, headers: [] };
    port.appendAndHold(
      Array.from({ length: size }, () => ({ ...record })),
      0,
    );
    void port.follow(0, 1, 10_000);
  }
  for (const count of [2, 3, 4]) {
    await idle();
    expect(taken).toHaveLength(count);
    clock.turn();
  }
  expect(taken).toEqual(['first', 'small', 'second', 'third']);
});
