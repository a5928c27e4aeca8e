/** Tests that a copy which a loop over `follow` keeps under a view stays right, and that it learns no hidden key. */
import type { FollowOptions } from '@odradek/rooms/client';
import { ClientPage, SeededRandom, WirePage } from '@odradek/simulator/testing/rooms';
import { seeds } from '@odradek/ports/testing';
import { describe, expect, it } from 'vitest';
import { Desk, ROOM, tickets } from './desk.ts';

/** Ann has the even tickets. */
async function start(count = 10, pad = ''): Promise<{ desk: Desk; page: ClientPage }> {
  const desk = await Desk.start();
  await desk.fill('tickets', count, (n) =>
    n % 2 ? { owner: 'bob' } : { owner: 'ann', price: n, pad },
  );
  const page = new ClientPage(desk.world, 'ann');
  await page.lead();
  return { desk, page };
}

class Loop {
  readonly copy = new Map<string, unknown>();
  /** A key for each row, with a minus for each tombstone, and 'reset'. */
  readonly heard: string[] = [];
  position: Extract<FollowOptions['from'], { offset: number }> | undefined;
  error: unknown;
  /** The loop waits for it after each message. */
  pause: Promise<void> | undefined;
  readonly #desk: Desk;

  constructor(desk: Desk, page: ClientPage, from: FollowOptions['from'], hearsResets = true) {
    this.#desk = desk;
    const onReset = (): void => {
      this.copy.clear();
      this.heard.push('reset');
    };
    const room = page.front().room(ROOM);
    const run = async (): Promise<void> => {
      for await (const message of room.follow(tickets, { from, ...(hearsResets && { onReset }) })) {
        const { key, value } = message;
        this.position = message;
        this.heard.push(value ? key! : `-${key}`);
        if (value) this.copy.set(key!, value);
        else this.copy.delete(key!);
        await this.pause;
      }
    };
    run().catch((error: unknown) => (this.error = error));
  }

  /** Returns what it has heard since the last call. After short connections, a page pauses for up to 4 s before the next. */
  async news(): Promise<string[]> {
    await this.#desk.world.wait(6000);
    return this.heard.splice(0).sort();
  }

  expectRight(): void {
    expect(this.error).toBeUndefined();
    expect(Object.fromEntries(this.copy)).toEqual(this.#desk.answer({ of: 'tickets' }, 'ann'));
  }
}

async function away(page: ClientPage, meanwhile: () => unknown): Promise<void> {
  page.setOffline(true);
  await meanwhile();
  page.setOffline(false);
}

describe('a loop under a view', () => {
  it.each(['earliest', 'latest'] as const)(
    'from %s gets a tombstone for each row that has left while it was away, and nothing twice',
    async (from) => {
      const { desk, page } = await start();
      const loop = new Loop(desk, page, from);
      await loop.news();
      await away(page, () => desk.put('tickets', 'k1', null));
      page.receivedRecords = 0;
      // The one record is the loop's position, which has no key.
      expect([await loop.news(), page.receivedRecords]).toEqual([[], 1]);
      await away(page, async () => {
        await desk.put('tickets', 'k0', null);
        await desk.put('tickets', 'k2', { n: 2, owner: 'bob' });
        await desk.put('tickets', 'k3', null);
        await desk.put('tickets', 'k4', { n: 40, owner: 'ann' });
        await desk.put('tickets', 'brief', { n: 1, owner: 'ann' });
        await desk.put('tickets', 'brief', null);
      });
      expect(await loop.news()).toEqual(['-k0', '-k2', 'k4']);
    },
  );

  it.each(['online', 'away'])('hears what a new role changes, %s', async (where) => {
    const { desk, page } = await start(4);
    const loop = new Loop(desk, page, 'earliest');
    const change = async (act: () => unknown): Promise<string[]> => {
      if (where === 'away') await away(page, act);
      else await desk.world.result((act(), desk.server.recheck({ user: 'ann' })));
      const news = await loop.news();
      loop.expectRight();
      return news;
    };
    await loop.news();
    expect(await change(() => {})).toEqual([]);
    expect(await change(() => desk.bosses.add('ann'))).toEqual(['k0', 'k1', 'k2', 'k3']);
    expect(await change(() => desk.bosses.delete('ann'))).toEqual(['-k1', '-k3', 'k0', 'k2']);
  });

  it('hears of the rows that have left while it was behind', async () => {
    const { desk, page } = await start(50, 'x'.repeat(100_000));
    const loop = new Loop(desk, page, 'earliest');
    let goOn!: () => void;
    loop.pause = new Promise((resolve) => (goOn = resolve));
    await loop.news();
    await desk.put('tickets', 'k0', null);
    await desk.put('tickets', 'k48', null);
    goOn();
    expect((await loop.news()).filter((it) => !it.startsWith('k'))).toEqual(['-k0']);
    loop.expectRight();
  });

  it('continues behind a stored message only if nothing can have left', async () => {
    const { desk, page } = await start(4);
    const first = new Loop(desk, page, 'earliest');
    await first.news();
    const from = first.position;
    await desk.put('tickets', 'k1', null);
    await desk.put('tickets', 'new', { n: 9, owner: 'ann' });
    expect(await new Loop(desk, page, from).news()).toEqual(['new']);
    await desk.put('tickets', 'k0', null);
    const [told, untold] = [new Loop(desk, page, from), new Loop(desk, page, from, false)];
    expect([await told.news(), await untold.news()]).toEqual([['k2', 'new', 'reset'], ['new']]);
    expect([untold.error, page.errors]).toMatchObject([undefined, [{ errorName: 'CopyDiffers' }]]);
    await away(page, () => desk.put('tickets', 'k2', null));
    expect([await told.news(), await untold.news()]).toEqual([['-k2'], ['-k2']]);
  });

  it('of an earlier release gets no row twice, and a tombstone for each of its own that has left', async () => {
    const { desk } = await start(4);
    let after: Loop['position'];
    const comeBack = async (): Promise<unknown[]> => {
      const wire = await WirePage.open(desk.world, 'ann', { writer: 'old' });
      wire.send({ type: 'join', room: ROOM });
      const follow = { type: 'follow', room: ROOM, topic: 'tickets', changes: false } as const;
      const id = wire.request({ ...follow, ...(after && { after }) });
      await desk.world.wait(1000);
      after = wire.records(id).at(-1) ?? after;
      wire.connection.destroy();
      return [
        ...wire.all('reset').map(({ type }) => type),
        ...wire.records(id).map(({ key, value }) => (value ? key : `-${key}`)),
      ];
    };
    expect(await comeBack()).toEqual(['k0', 'k2']);
    await desk.put('tickets', 'k1', null);
    expect(await comeBack()).toEqual([]);
    await desk.put('tickets', 'k0', null);
    await desk.put('tickets', 'new', { n: 9, owner: 'ann' });
    await desk.put('tickets', 'k2', { n: 2, owner: 'bob' });
    await desk.put('tickets', 'k3', { n: 30, owner: 'bob' });
    const before = after;
    expect(await comeBack()).toEqual(['-k0', 'new', '-k2']);
    // These messages were lost.
    after = before;
    expect(await comeBack()).toEqual(['-k0', 'new', '-k2']);
    await desk.put('tickets', 'k2', { n: 20, owner: 'bob' });
    expect(await comeBack()).toEqual([]);
  });

  it.each(seeds(1))('keeps a right copy whatever happens (seed %i)', async (seed) => {
    const random = new SeededRandom(seed, 'loops');
    const { desk, page } = await start(30);
    const loop = new Loop(desk, page, 'earliest');
    for (let step = 0; step < 150; step++) {
      const key = `k${random.below(30)}`;
      const row = { n: step, owner: random.pick(['ann', 'bob']), price: 1 };
      void desk.write('tickets', key, random.happens(0.2) ? null : row);
      if (random.happens(0.15)) page.setOffline(random.happens(0.5));
      if (random.happens(0.1)) {
        if (!desk.bosses.delete('ann')) desk.bosses.add('ann');
        void desk.server.recheck({ user: 'ann' });
      }
      await desk.world.wait(random.below(20));
    }
    page.setOffline(false);
    await desk.world.wait(10_000);
    loop.expectRight();
    const had = new Set<string>();
    for (const it of loop.heard)
      if (it.startsWith('-')) expect([it, had.delete(it.slice(1))]).toEqual([it, true]);
      else had.add(it);
    expect(had).not.toContain('reset');
  });
});
