/** Tests what errors tell server code and pages, with real servers in virtual time. */
import { RecordTooLarge } from '@odradek/client';
import { RoomError } from '@odradek/rooms/client/errors';
import { count, defineApp, mutation, query, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';

const name = 'team/1';
const ownError = new RangeError('of the app');
const indexes = { byNumber: ['n'] } as const;
const Card = z.object({ n: z.number(), text: z.string().optional() }).refine(({ n }) => {
  if (n === 13) throw ownError;
  return true;
});
const cards = topic('cards', { keep: 'latest', value: Card, indexes });
const loose = topic<{ n: unknown }>('loose', { keep: 'latest', indexes });
const BY_TEXT = { index: 'byNumber', where: { n: '1' } } as never;
const find = mutation('find', { topic: cards, run: (tx) => tx.count(BY_TEXT) });
const fill = mutation('fill', {
  topic: cards,
  async run(tx) {
    for (const key of 'abc') await tx.set(key, { n: 1, text: 'x'.repeat(600) });
  },
});
const app = defineApp({
  topics: { cards, loose },
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: {
    'team/:id': { read: () => true, write: { cards: () => true }, mutations: [find, fill] },
  },
  limits: { recordBytes: 1024 },
});

async function start(servers = 1) {
  const lines: string[] = [];
  const world = await startBoard(app, { servers, print: ({ text }) => void lines.push(text) });
  const failureOf = (call: Promise<unknown>) =>
    world.result(call.then(() => expect.unreachable()).catch((error: Error) => error));
  return { world, lines, failureOf, rooms: world.servers.map((it) => it.server!.room(name)) };
}

describe('an error in server code', () => {
  it('has the caller, the room, the topic and the key, on each server', async () => {
    const { rooms, failureOf } = await start(2);
    for (const room of rooms) {
      const renameCard = () => room.update(cards, 'gone', { n: 1 });
      const error = await failureOf(renameCard());
      expect(error).toBeInstanceOf(RoomError);
      expect(error).toMatchObject({
        errorName: 'RowMissing',
        room: name,
        topic: 'cards',
        key: 'gone',
      });
      expect(error.message).toContain('[update: room "team/1", topic "cards", key "gone"]');
      expect(error.stack).toContain('renameCard');
    }
  });

  it('is the same object if a schema of the app has thrown it', async () => {
    const { rooms, failureOf } = await start();
    expect(await failureOf(rooms[0]!.publish(cards, { key: 'a', value: { n: 13 } }))).toBe(
      ownError,
    );
    expect(ownError.message).toBe('of the app');
  });

  it('says by how much a record or the rows of a mutation are too large', async () => {
    const { rooms, failureOf } = await start();
    const value = { n: 1, text: 'x'.repeat(1024) };
    const error = await failureOf(rooms[0]!.publish(cards, { key: 'a', value }));
    expect(error).toBeInstanceOf(RecordTooLarge);
    expect(error.message).toContain('1042 bytes, which is 18 more than limits.recordBytes (1024)');
    expect((await failureOf(rooms[0]!.mutate(fill, undefined))).message).toContain(
      '1854 bytes, which is 830 more than limits.recordBytes (1024)',
    );
  });
});

describe('a string for a number in `where`', () => {
  const reason = 'n has the type number in the schema, so it cannot be compared with a string';

  it('fails in server code and in a mutation', async () => {
    const { rooms, failureOf } = await start();
    const room = rooms[0]!;
    const preload = () => room.preload(cards, { user: { id: 'ann' }, query: BY_TEXT });
    for (const call of [
      () => room.query(cards, BY_TEXT),
      () => room.count(cards, BY_TEXT),
      preload,
    ])
      expect((await failureOf(call())).message).toContain(reason);
    expect(await failureOf(room.mutate(find, undefined))).toMatchObject({
      errorName: 'MutationFailed',
    });
  });

  it.each([
    ['with the schema', cards],
    ['without the schema', topic<{ n: number }>('cards', { keep: 'latest', indexes })],
  ])("is the store's error in a page %s", async (_, described) => {
    const { world } = await start();
    const page = new ClientPage(world, 'ann');
    const room = page.front().room(name);
    await page.lead();
    const of = described as typeof cards;
    expect(query(room, of, BY_TEXT)).toBe(query(room, of, BY_TEXT));
    for (const snapshot of [watched(query(room, of, BY_TEXT)), watched(count(room, of, BY_TEXT))]) {
      await world.until(() => snapshot().isReady);
      expect(snapshot().error).toMatchObject({
        errorName: 'InvalidRequest',
        reason: `a query of cards: ${reason}`,
      });
    }
    if (described === cards) await world.until(() => page.errors.length === 2);
  });

  it('is a warning without a schema, once the rows have another type', async () => {
    const { world, lines, rooms } = await start();
    const room = rooms[0]!;
    const warnings = () => lines.filter((line) => line.includes('none of its rows'));
    expect(await world.result(room.count(loose, BY_TEXT))).toBe(0);
    await world.result(room.publish(loose, { key: 'a', value: { n: 1 } }));
    await world.result(room.count(loose, { index: 'byNumber', where: { n: 2 } }));
    expect(warnings()).toEqual([]);
    expect(await world.result(room.count(loose, BY_TEXT))).toBe(0);
    expect(warnings()).toHaveLength(1);
  });
});
