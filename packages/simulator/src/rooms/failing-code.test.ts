/** Tests what becomes of a write on which the app's code fails or hangs, and of the writes of others. */
import { mutation } from '@odradek/rooms';
import { describe, expect, it } from 'vitest';
import { ClientPage } from '../testing/client-page.ts';
import { messages, numbers, startTestWorld } from '../testing/test-app.ts';
import { add, boardApp, cards, startBoard } from '../testing/test-board.ts';
import { WirePage } from '../testing/wire-page.ts';
import { startClient } from '../workload/client-host.ts';
import type { RoomsWorld } from './rooms-world.ts';

const ROOM = 'team/1';
const hang = (): Promise<never> => new Promise(() => {});

function sleeperIn(world: RoomsWorld): (delayMs: number) => Promise<void> {
  const { clock } = startClient(world.environment, 'database', 'database').cluster.host;
  return (delayMs) => new Promise((resolve) => clock.setTimeout(resolve, delayMs));
}

async function frontOf(world: RoomsWorld, user: string) {
  const page = new ClientPage(world, user);
  const front = page.front();
  await page.lead();
  return front;
}

async function timed(world: RoomsWorld, work: () => Promise<unknown>): Promise<number> {
  const startMs = world.scheduler.nowMs;
  await work();
  return world.scheduler.nowMs - startMs;
}

describe('a rule that throws on one write', () => {
  it.each([false, true])('refuses it, and the room goes on (repeated: %s)', async (isRepeated) => {
    const { world, rules } = await startTestWorld();
    rules.write = (_, { value }) => (value as { tags: [] }).tags.length === 0;
    const ann = await WirePage.open(world, 'ann');
    const [bad, good] = [{}, { tags: [] }].map((it) =>
      ann.write(ROOM, 'messages', it, { isRepeated }),
    );
    expect(await timed(world, () => ann.answer(good!))).toBeLessThan(35_000);
    expect([ann.answerTo(bad!), ann.answerTo(good!)]).toMatchObject([
      { type: 'refused', errorName: 'RuleFailed' },
      { type: 'written' },
    ]);
    expect(JSON.stringify(ann.messages)).not.toContain('length');
  });

  it.each([
    [new TypeError('x is null'), 'the database', 0],
    [new TypeError('x is null'), 'a cache', 10],
    [new Error('unknown'), 'the database', 10],
    [new Error('unknown'), 'a cache', Infinity],
    [new TypeError('fetch failed'), 'the database', Infinity],
  ])('with %s, while %s answers others, waits %d minutes', async (error, source, minutes) => {
    const { world, rules } = await startTestWorld({ servers: 0, inBrokers: true });
    const sleep = sleeperIn(world);
    rules.write = async (user) => {
      if (user === 'ann' || source === 'the database') await sleep(5);
      if (user === 'ann') throw error;
      return false;
    };
    const [ann, bob] = [await WirePage.open(world, 'ann'), await WirePage.open(world, 'bob')];
    const sequence = ann.write(ROOM, 'messages', 1);
    let waitedMs = 0;
    for (; waitedMs < 720_000 && !ann.answerTo(sequence); waitedMs += 10_000) {
      bob.write(ROOM, 'messages', 1);
      await world.wait(10_000);
    }
    expect(ann.answerTo(sequence) ? Math.floor(waitedMs / 60_000) : Infinity).toBe(minutes);
  });
});

it('runs a mutation again after an outage', async () => {
  let attempts = 0;
  const fetching = add.onServer(() =>
    ++attempts < 15 ? Promise.reject(new TypeError('fetch failed')) : attempts,
  );
  const world = await startBoard(boardApp([fetching]));
  const call = await world.result((await frontOf(world, 'ann')).room(ROOM).mutate(add, 'a'));
  expect(await world.result(call.settled())).toMatchObject({ state: 'sent', value: 15 });
});

describe('a write that waits', () => {
  it('leaves space for another room, also with a backlog in many', async () => {
    const { world, rules } = await startTestWorld();
    rules.write = (_, { room }) => room === ROOM || Promise.reject(new TypeError('fetch failed'));
    const ann = await frontOf(world, 'ann');
    await world.result(
      Promise.all(
        numbers(800).map((value) => ann.room(`team/x${value % 20}`).publish(messages, { value })),
      ),
    );
    await world.wait(1000);
    const write = await world.result(ann.room(ROOM).publish(messages, { value: 0 }));
    expect(await timed(world, () => world.result(write.settled()))).toBeLessThan(200);
  });

  it.each(['rule', 'mutation'])(
    'for a %s that hangs gives its turn to other users',
    async (kind) => {
      const stuck = mutation('stuck', { topic: cards, run: hang });
      const world = await startBoard(boardApp([add, stuck], { mayWrite: hang }));
      const [ann, bob] = [
        (await frontOf(world, 'ann')).room(ROOM),
        (await frontOf(world, 'bob')).room(ROOM),
      ];
      void (kind === 'rule'
        ? ann.publish(cards, { key: 'a', value: { n: 0 } })
        : ann.mutate(stuck));
      for (const round of numbers(20)) {
        await world.wait(1000);
        const call = await world.result(bob.mutate(add, 'a'));
        expect(await timed(world, () => world.result(call.settled()))).toBeLessThan(
          round === 0 ? 700 : 200,
        );
      }
    },
  );

  it('for a slow mutation is not starved by fast ones, and overwrites none', async () => {
    const slow = mutation('slow', {
      topic: cards,
      async run(tx) {
        const n = (await tx.get('a'))?.n ?? 0;
        await sleep(1500);
        await tx.set('a', { n: n + 1000 });
      },
    });
    const world = await startBoard(boardApp([add, slow]));
    const sleep: (delayMs: number) => Promise<void> = sleeperIn(world);
    void (await frontOf(world, 'ann')).room(ROOM).mutate(slow);
    const server = world.servers[0]!.server!.room(ROOM);
    for (const _ of numbers(30)) {
      await world.wait(100);
      await world.result(server.mutate(add, 'a'));
    }
    expect(await world.result(server.get(cards, 'a'))).toMatchObject({ value: { n: 1030 } });
  });

  it("in many rooms leaves the user's turns to other rules", async () => {
    const world = await startBoard(boardApp([add], { mayWrite: hang }));
    const ann = await frontOf(world, 'ann');
    for (const n of numbers(40))
      void ann.room(`team/x${n}`).publish(cards, { key: 'a', value: { n } });
    await world.wait(1000);
    const call = await world.result(ann.room(ROOM).mutate(add, 'a'));
    expect(await timed(world, () => world.result(call.settled()))).toBeLessThan(200);
  });

  it("only for a turn among the server's many calls is not refused", async () => {
    const slow = mutation('slow', { topic: cards, run: () => sleep(900) });
    const world = await startBoard(boardApp([slow], { limits: { ruleCalls: 4 } }));
    const sleep: (delayMs: number) => Promise<void> = sleeperIn(world);
    const calls = numbers(16).map((at) =>
      world.servers[0]!.server!.room(`team/${at % 8}`).mutate(slow, undefined),
    );
    expect(await world.result(Promise.all(calls))).toHaveLength(16);
  });

  it("holds the server's own later writes for one timeout at most", async () => {
    const stuck = mutation('stuck', { topic: cards, run: hang });
    const world = await startBoard();
    const server = world.servers[0]!.server!.room(ROOM);
    const failure = server.mutate(stuck, undefined).catch((error: unknown) => error);
    expect(await timed(world, () => world.result(server.mutate(add, 'a')))).toBeLessThan(5500);
    expect(await failure).toMatchObject({ errorName: 'RuleFailed', retriable: true });
  });
});
