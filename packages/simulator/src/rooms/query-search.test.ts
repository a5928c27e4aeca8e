/** Compares text search with plain loops: live, offline, under a view, and in counts, mutations, server code and `preload`. */
import { seededRandom, seeds } from '@odradek/ports/testing';
import {
  count,
  defineApp,
  mutation,
  preloadedQuery,
  query,
  topic,
  words,
} from '@odradek/rooms/strict';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { ClientPage, watched } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';

const Issue = z.object({
  title: z.string(),
  body: z.string().optional(),
  labels: z.array(z.string()).optional(),
  state: z.string().toLowerCase(),
  modified: z.number().optional(),
});
type Issue = z.input<typeof Issue>;

const issues = topic('issues', {
  keep: 'latest',
  value: Issue,
  indexes: { byText: [words('title', 'body', 'labels[]'), 'state', 'modified'] },
});
const ask = mutation('ask', {
  topic: issues,
  args: z.any(),
  async run(tx, { limit, order, ...options }) {
    const rows = await tx.query({ ...options, limit, order });
    return [[...rows.keys()], await tx.count(options)];
  },
});

async function start(user: string, rows: ReadonlyMap<string, Issue>, seed = 1) {
  const app = defineApp({
    topics: { issues },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      team: {
        read: () => true,
        write: { issues: () => true },
        mutations: [ask],
        view: {
          issues: ({ id }, { value }) =>
            id !== 'guest' || (value.state !== 'secret' && { except: ['body', 'modified'] }),
        },
      },
    },
  });
  const world = await startBoard(app, { seed });
  const server = world.servers[0]!.server!.room('team');
  const put = (key: string, value: Issue | null) => server.publish(issues, { key, value });
  await world.result(Promise.all([...rows].map(([key, value]) => put(key, value))));
  const page = new ClientPage(world, user);
  return { world, server, put, page };
}

interface Search {
  readonly text: string;
  readonly states: readonly string[];
  readonly notLabel: string | undefined;
  readonly order: 'asc' | 'desc';
  readonly limit: number;
}

const filterOf = ({ text, states, notLabel }: Search) =>
  ({
    index: 'byText',
    where: { words: text, state: { in: states } },
    orderBy: 'modified',
    filter: notLabel === undefined ? undefined : { NOT: { labels: { has: notLabel } } },
  }) as const;
const optionsOf = (search: Search) => ({
  ...filterOf(search),
  order: search.order,
  limit: search.limit,
});

const wordsOf = (text: string): string[] =>
  text
    .normalize('NFD')
    .replace(/\p{M}/gu, '')
    .toLowerCase()
    .match(/\p{sc=Han}+|[a-zа-я\d]+/gu) ?? [];

/** The keys of all rows that match, in their order. */
function byLoops(rows: ReadonlyMap<string, Issue>, user: string, search: Search): string[] {
  const found: [modified: number, key: string][] = [];
  for (const [key, whole] of rows) {
    if (user === 'guest' && whole.state === 'secret') continue;
    const row = user === 'guest' ? { ...whole, body: '', modified: undefined } : whole;
    const own = wordsOf([row.title, row.body, ...(row.labels ?? [])].join(' '));
    const hasWords = wordsOf(search.text).every((word, at, { length }) =>
      own.some((other) => {
        if (/\p{sc=Han}/u.test(word)) return other.includes(word);
        return at === length - 1 ? other.startsWith(word) : other === word;
      }),
    );
    const isLeftOut = row.labels?.includes(search.notLabel!);
    if (hasWords && !isLeftOut && search.states.includes(row.state.toLowerCase()))
      found.push([row.modified ?? -1, key]);
  }
  found.sort((one, other) => one[0] - other[0] || (one[1] < other[1] ? -1 : 1));
  if (search.order === 'desc') found.reverse();
  return found.map(([, key]) => key);
}

const WORDS = 'crash Crashes login LOG café Cafe\u0301 Ёлка 東京都 京都 v2'.split(' ');
const SOUGHT = [...WORDS, 'c', 'cra', 'lógi', 'ел', '京', '東京', '都東', 'rash', '?'];

function chance(seed: number) {
  const random = seededRandom(seed);
  const pick = <T>(all: readonly T[]): T => all[random.uint32() % all.length]!;
  const text = (from: readonly string[], length: number): string =>
    numbers(length)
      .map(() => pick(from))
      .join(pick([' ', ', ', '-']));
  const issue = (): Issue => ({
    title: text(WORDS, pick([1, 2, 4])),
    state: pick(['open', 'OPEN', 'done', 'secret']),
    ...pick([{}, { body: text(WORDS, 3) }, { body: text(WORDS, 6) }]),
    ...pick([{}, { labels: [pick(['login', 'v2'])] }]),
    ...pick([{}, { modified: pick(numbers(5)) }, { modified: pick(numbers(50)) }]),
  });
  const search = (): Search => ({
    text: text(SOUGHT, pick([1, 1, 2, 2, 3])),
    states: pick([['open'], ['open', 'done'], ['done', 'secret']]),
    notLabel: pick([undefined, undefined, 'v2']),
    order: pick(['asc', 'desc']),
    limit: pick([1, 3, 100]),
  });
  return { pick, issue, search };
}

const keysOf = (rows: readonly { key: string | null }[]) => rows.map(({ key }) => key);

it.each(seeds(1).flatMap((seed) => ['ann', 'guest'].map((user) => [user, seed] as const)))(
  'finds for %s what plain loops find, with seed %i',
  async (id, seed) => {
    const { pick, issue, search } = chance(seed);
    const rows = new Map(numbers(30).map((n) => [`k${n}`, issue()]));
    const { world, server, put, page } = await start(id, rows, seed);
    await page.lead();
    const room = page.front().room('team');
    const user = { id };
    const open = (wanted: Search) => ({
      wanted,
      shown: watched(query(room, issues, optionsOf(wanted))),
      counter: watched(count(room, issues, filterOf(wanted))),
    });
    const opened = numbers(8).map(() => open(search()));
    function compare(withCounts: boolean): void {
      for (const { wanted, shown, counter } of opened) {
        const right = byLoops(rows, id, wanted);
        expect([wanted, keysOf(shown().rows)]).toEqual([wanted, right.slice(0, wanted.limit)]);
        if (withCounts) expect([wanted, counter().count]).toEqual([wanted, right.length]);
      }
    }

    for (const _ of numbers(15)) {
      const writes = numbers(3).map(() => {
        const key = `k${pick(numbers(35))}`;
        const value = pick([null, issue(), { ...issue(), ...rows.get(key), body: issue().title }]);
        if (value) rows.set(key, value);
        else rows.delete(key);
        return put(key, value);
      });
      await world.result(Promise.all(writes));
      await world.wait(1000);
      compare(true);

      const wanted = search();
      const options = optionsOf(wanted);
      const all = byLoops(rows, id, wanted);
      const right = all.slice(0, wanted.limit);
      expect(keysOf(await world.result(server.query(issues, { ...options, user })))).toEqual(right);
      expect(await world.result(server.count(issues, { ...filterOf(wanted), user }))).toBe(
        all.length,
      );
      const preloaded = await world.result(server.preload(issues, { user, query: options }));
      const first = preloadedQuery(undefined, issues, preloaded, options).getSnapshot();
      expect(keysOf(first.rows)).toEqual(right);
      // A mutation reads whole rows.
      const whole = byLoops(rows, 'ann', wanted);
      expect(await world.result(server.mutate(ask, options, { user }))).toMatchObject({
        value: [whole.slice(0, wanted.limit), whole.length],
      });
    }

    const everything = watched(query(room, issues));
    await world.wait(2000);
    everything.stop();
    page.setOffline(true);
    await world.wait(2000);
    opened.push(...numbers(8).map(() => open(search())));
    for (const key of ['new1', 'new2']) {
      const value = { title: issue().title, state: 'open' };
      rows.set(key, value);
      void room.publish(issues, { key, value });
    }
    await world.wait(1000);
    compare(false);
    page.setOffline(false);
    await world.wait(15_000);
    compare(true);
  },
);

it('sends a user the same bytes whatever a hidden text has', async () => {
  async function receivedWith(body: string): Promise<number[]> {
    const row = { title: 'menu', state: 'open' };
    const { world, put, page } = await start('guest', new Map([['a', { ...row, body }]]));
    let bytes = 0;
    page.onConnection = (connection) => {
      const begin = connection.start.bind(connection);
      connection.start = (handler) =>
        begin({
          onDrain: () => handler.onDrain(),
          onClose: (...reason) => handler.onClose(...reason),
          onBytes(chunk, ...rest) {
            bytes += chunk.length;
            handler.onBytes(chunk, ...rest);
          },
        });
    };
    await page.lead();
    const room = page.front().room('team');
    const options = { index: 'byText', where: { words: 'crash login' } } as const;
    watched(query(room, issues, options));
    watched(count(room, issues, options));
    const sizes: number[] = [];
    const shown = { ...row, body };
    const hidden = { title: body, state: 'secret' };
    for (const value of [shown, { ...shown, modified: 1 }, hidden, shown, null]) {
      await world.wait(1000);
      sizes.push(bytes);
      await world.result(put('b', value));
    }
    await world.wait(1000);
    return [...sizes, bytes];
  }
  expect(await receivedWith('crash login')).toEqual(await receivedWith('other words'));
});

it('gives a page an error for a search that is too long, and throws in server code', async () => {
  const { world, server, page } = await start('ann', new Map());
  await page.lead();
  const options = { index: 'byText', where: { words: 'a'.repeat(257) } } as const;
  const shown = watched(query(page.front().room('team'), issues, options));
  await world.wait(500);
  expect(shown().error?.message).toContain('a search may have 256 characters and 32 words');
  await expect(world.result(server.query(issues, options))).rejects.toThrow('256 characters');
});
