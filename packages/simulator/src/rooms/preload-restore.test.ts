/** Tests a page that was rendered before a restore of the server's data, and connects after it. */
import type { Connection } from '@odradek/ports';
import { defineApp, preloadedQuery, preloadedRows, preloadedTimeline } from '@odradek/rooms/strict';
import { query, table, topic, type Preloaded, type Room } from '@odradek/rooms/strict';
import type { Store } from '@odradek/rooms/client';
import { expect, it } from 'vitest';
import { backUp } from '../testing/backups.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { storedRecords } from '../testing/stored-rows.ts';
import { startBoard } from '../testing/test-board.ts';

interface Job {
  n: number;
  text: string;
}
interface Shown {
  isComplete?: boolean;
  rows?: { values(): Iterable<{ value: Job }> };
  messages?: readonly { value: Job }[];
}

const name = 'team/1';
const indexes = { n: ['n'] } as const;
const plain = topic<Job>('plain', { keep: 'latest', indexes });
const viewed = topic<Job>('viewed', { keep: 'latest', indexes });
const parts = table<Job>(viewed, 'parts', { indexes });
const events = topic<Job>('events', { keep: 'forever' });
const below = (lt: number) => ({ index: 'n', where: { n: { lt } } }) as const;
const app = defineApp({
  topics: { plain, viewed, parts, events },
  authenticate: () => ({ id: 'ann' }),
  rooms: { 'team/:id': { read: () => true, view: { viewed: () => true } } },
});

const textsOf = ({ rows, messages }: Shown): string =>
  Array.from(messages ?? rows!.values(), ({ value }) => value.text)
    .sort()
    .join();

type Open = (room: Room, preloaded?: Preloaded) => Store<Shown>;

const asQuery = (of: typeof plain): [typeof plain, object, Open] => [
  of,
  { query: below(100) },
  (room, it) => (it ? preloadedQuery(room, of, it, below(100)) : query(room, of, below(100))),
];
const asRows = (of: typeof plain): [typeof plain, object, Open] => [
  of,
  {},
  (room, it) => (it ? preloadedRows(room, of, it) : room.rows(of)),
];
const KINDS: Record<string, [typeof plain, object, Open]> = {
  'a query': asQuery(plain),
  'a query under a view': asQuery(viewed),
  rows: asRows(plain),
  'the rows of a table': asRows(parts as never),
  'a timeline': [
    events as never,
    {},
    (room, it) => (it ? preloadedTimeline(room, events, it) : room.timeline(events)),
  ],
};

/** The backup lacks four writes that the preloaded records have. So `count` new ones end below them, at them, or above. */
async function start(kind: string, count: number) {
  const [of, options, open] = KINDS[kind]!;
  const world = await startBoard(app);
  const server = () => world.servers[0]!.server!.room(name);
  const write = async (era: string, keys: string) => {
    for (const key of keys) {
      const value = { n: key.charCodeAt(0) - 97, text: `${era} ${key}` };
      await world.result(server().publish(of, { key, value }));
    }
  };
  await write('kept', 'abc');
  const restore = await backUp(world);
  await write('lost', 'adeb');
  const preloaded = await world.result(server().preload(of, { user: { id: 'ann' }, ...options }));
  await restore();
  await write('new', 'bfdghi'.slice(0, count));
  const right = textsOf({ messages: (await world.result(server().read(of))) as never });
  const page = new ClientPage(world, 'ann');
  const connections: Connection[] = [];
  page.onConnection = (connection) => void connections.push(connection);
  await page.lead();
  const room = page.front().room(name);
  room.subscribe(() => {});
  const stored = async () =>
    (await storedRecords(page.storage)).map(({ value }) => new TextDecoder().decode(value)).join();
  return { world, page, room, connections, open, preloaded, right, stored };
}

it.each([
  ['a query', 0],
  ['a query', 6],
  ['a query under a view', 4],
  ['the rows of a table', 2],
  ['rows', 4],
  ['a timeline', 4],
])('%s has only the present records after %i new writes', async (kind, count) => {
  const { world, page, room, open, preloaded, right, stored } = await start(kind, count);
  const first = watched(open(room, preloaded));
  const beginning = first();
  expect(textsOf(beginning)).toContain('lost');
  await world.wait(1000);
  expect(textsOf(first())).toBe(right);
  const later = first.all.filter((it) => it !== beginning);
  expect(later.filter((it) => it.isComplete && textsOf(it) !== right)).toEqual([]);
  first.stop();
  await world.wait(3000);
  expect(await stored()).not.toContain('lost');

  // A router keeps the props of a page, and shows it again.
  page.setOffline(true);
  const again = watched(open(room, structuredClone(preloaded)));
  const atOnce = again();
  await world.wait(1000);
  expect([atOnce, ...again.all].map(textsOf).join()).not.toContain('lost');
  expect(textsOf(again())).toBe(right);
});

it('does not keep lost rows whose store has ended before its answer', async () => {
  const { world, room, connections, open, preloaded, stored } = await start('rows', 0);
  await world.wait(100);
  const connection = connections.at(-1)!;
  const { send } = connection;
  const held: Parameters<typeof send>[0][] = [];
  connection.send = (chunks) => held.push(chunks) > 0;
  watched(open(room, preloaded)).stop();
  await world.wait(2000);
  connection.send = send;
  for (const chunks of held) send(chunks);
  await world.wait(3000);
  expect(await stored()).not.toContain('lost');
});
