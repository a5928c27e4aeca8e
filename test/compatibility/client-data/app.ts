/** The app of make.mjs and of client-data.test.ts. Each passes its own version of the product. */
import { z } from 'zod';
import type * as Rooms from '../../../packages/rooms/src/entry.ts';
import type * as Yjs from '@odradek/yjs';

export const ROWS = 600;
/** What the stored clients take for the address of their server. */
export const ADDRESS = 'ws://shop.test/bus';

/** For the commits that have queries. */
export function shelfOf({ defineApp, mutation, table, topic }: typeof Rooms) {
  const books = topic('books', {
    keep: 'latest',
    partitions: 1,
    indexes: { byYear: ['title', 'year'] },
  });
  const loans = table(books, 'loans');
  const lend = mutation('lend', { topic: loans, run: (tx) => tx.set('b', tx.params) });
  const app = defineApp({
    topics: { books, loans },
    authenticate: () => ({ id: 'ada' }),
    rooms: {
      ':name': {
        read: () => true,
        mutations: [lend],
        view: { books: () => ({ only: ['title', 'year'] }) },
      },
    },
  });
  const asked = { index: 'byYear', where: { title: 'é !', year: { gt: -1.5 } }, limit: 1 };
  return { app, books, loans, lend, asked };
}

/** For the commits that hide a field with a default. */
export function staffOf({ defineApp, topic }: typeof Rooms) {
  const value = z.object({ name: z.string(), salary: z.number().default(0) });
  const staff = topic('staff', { keep: 'latest', partitions: 1, value });
  const app = defineApp({
    topics: { staff },
    authenticate: () => ({ id: 'ada' }),
    rooms: {
      shop: {
        read: () => true,
        write: { staff: () => true },
        view: { staff: () => ({ except: ['salary'] }) },
      },
    },
  });
  return { app, staff };
}

/** For the commits whose pages name their defaults. Without `hasDefaults`, the app has retired the two fields that have one. */
export function ordersOf({ defineApp, topic }: typeof Rooms, hasDefaults = true) {
  const Item = z.object({ name: z.string() });
  const value = hasDefaults
    ? z.object({
        rank: z.number().default(3),
        items: z.array(Item.extend({ isDone: z.boolean().default(false) })),
      })
    : z.object({ items: z.array(Item) });
  const orders = topic('orders', { keep: 'latest', partitions: 1, value });
  const app = defineApp({
    topics: { orders },
    authenticate: () => ({ id: 'ada' }),
    rooms: { shop: { read: () => true, write: { orders: () => true } } },
  });
  return { app, orders };
}

/** For the commits that sort long texts. */
export function linksOf({ defineApp, topic }: typeof Rooms) {
  const links = topic('links', { keep: 'latest', partitions: 1, indexes: { byUrl: ['url'] } });
  const app = defineApp({
    topics: { links },
    authenticate: () => ({ id: 'ada' }),
    rooms: { shop: { read: () => true } },
  });
  return { app, links, urlOf: (end: string): string => 'x'.repeat(300) + end };
}

/** For the commits that store a spare copy of a Yjs document. */
export function writingOf({ defineApp }: typeof Rooms, yjsTopic: typeof Yjs.yjsTopic) {
  const texts = yjsTopic('texts', { partitions: 1 });
  const app = defineApp({
    topics: { texts },
    authenticate: () => ({ id: 'ada' }),
    rooms: { shop: { read: () => true, write: { texts: () => true } } },
  });
  return { app, texts };
}

export const appOf = ({ defineApp, topic }: typeof Rooms): Rooms.App =>
  defineApp({
    topics: [
      topic('notes', { keep: 'forever', partitions: 1 }),
      topic('cards', { keep: 'latest', partitions: 1 }),
    ],
    authenticate: () => ({ id: 'ada' }),
    rooms: {
      shop: { read: () => true, write: { notes: () => true }, remove: { notes: () => true } },
    },
  });
