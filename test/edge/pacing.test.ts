/** Tests that long work lets other events run. As on Cloudflare, the virtual time stands still while code runs. */
import { defineApp, mutation, topic } from 'odradek/rooms';
import { expect, it, vi } from 'vitest';
import { VirtualObject } from './virtual-object.ts';

const ROWS = 3000;
const INDEXES = { byNumber: ['number'] };

function appWith(indexes: Record<string, string[]>): ReturnType<typeof defineApp> {
  return defineApp({
    topics: [topic('issues', { keep: 'latest', indexes })],
    authenticate: () => ({ id: 'ann' }),
    rooms: { board: { read: () => true } },
  });
}

/** Counts work, and starts again whenever a timer fires. */
class Turns {
  total = 0;
  longest = 0;
  #current = 0;

  constructor() {
    const { setTimeout } = globalThis;
    vi.stubGlobal('setTimeout', (run: () => void, delayMs: number) =>
      setTimeout(() => {
        this.#current = 0;
        run();
      }, delayMs),
    );
  }

  add(work: number): void {
    this.total += work;
    this.#current += work;
    this.longest = Math.max(this.longest, this.#current);
  }
}

it('builds an index, builds a store again and deletes a room in several turns', async () => {
  const object = await VirtualObject.start({ app: appWith({}), sleepAfterMs: 100 });
  const board = () => object.server.rooms.room('board');
  const untilAsleep = (): Promise<void> => object.until(() => object.timers.size === 0);
  const { sql } = object.storage;
  const { exec } = sql;

  /** Returns which share of the bytes that `work` reads from the database is read in one turn. */
  async function longestShare(work: () => Promise<unknown>): Promise<number> {
    const turns = new Turns();
    sql.exec = (query, ...bindings) => {
      const cursor = exec(query, ...bindings);
      for (const { bytes } of cursor.toArray())
        turns.add((bytes as Uint8Array | null)?.length ?? 0);
      return cursor;
    };
    await object.result(work());
    await untilAsleep();
    return turns.longest / turns.total;
  }

  for (let from = 0; from < ROWS; from += 250) {
    const rows = Array.from({ length: 250 }, (_, at) => ({
      key: `issue-${from + at}`,
      value: { number: from + at, text: 'x'.repeat(700) },
    }));
    await object.result(Promise.all(rows.map((row) => board().publish('issues', row))));
  }
  await untilAsleep();
  const countByIndex = async (): Promise<void> =>
    expect(await board().count('issues', { index: 'byNumber' })).toBe(ROWS);

  object.deploy({ app: appWith(INDEXES) });
  expect.soft(await longestShare(countByIndex), 'the index').toBeLessThan(0.6);
  sql.exec("DELETE FROM odradek_files WHERE name = '~derived/store'");
  expect.soft(await longestShare(countByIndex), 'the store').toBeLessThan(0.6);
  expect.soft(await longestShare(() => board().delete()), 'the deletion').toBeLessThan(0.2);
  expect(object.logged).toEqual([]);
});

it('pauses within a long mutation', async () => {
  const issues = topic('issues', { keep: 'latest' });
  const spin = mutation('spin', {
    topic: issues,
    args: 'json',
    async run(tx) {
      for (let step = 0; step < 3000; step++) {
        await tx.get('missing');
        turns.add(1);
      }
    },
  });
  const rooms = { board: { read: () => true, mutations: [spin] } };
  const app = defineApp({ topics: [issues], authenticate: () => ({ id: 'ann' }), rooms });
  const object = await VirtualObject.start({ app });
  const turns = new Turns();
  await object.result(object.server.rooms.room('board').mutate(spin, null));
  expect(turns.total).toBe(3000);
  expect(turns.longest).toBeLessThan(600);
});
