/** A board of issues, comments and people, on which queries with relations are compared with plain loops over arrays. */
import {
  childOf,
  defineApp,
  mutation,
  preloadedQuery,
  query,
  table,
  topic,
} from '@odradek/rooms/strict';
import { expect } from 'vitest';
import { z } from 'zod';
import { SeededRandom } from '../seeded-random.ts';
import { ClientPage, watched } from './client-page.ts';
import { resumable } from './resumable.ts';
import { numbers } from './test-app.ts';
import { startBoard } from './test-board.ts';

/** `text` is unique for each write. `rank` is the level that a user needs. */
export const Row = z.object({
  text: z.string(),
  at: z.number(),
  rank: z.number(),
  isOpen: z.boolean(),
  person: z.string().optional(),
  issue: z.string().optional(),
});
export type Row = z.infer<typeof Row>;
const indexes = { byAt: ['at'], byIssue: ['issue', 'at'] } as const;

/** A query of the issues with a limit of 3, and what it must give, in the form of `plain`. */
export interface Case {
  readonly options: object;
  expected(rows: Rows, limit?: number): unknown;
}

export type Write = [key: string, value: Row | null];
export type Rows = Map<string, Row>;

/** `storedAs` turns a write of the model into what the tables get. It must keep the order of the keys. */
export function boardOf(schema: typeof Row | undefined, storedAs = (write: Write): Write => write) {
  const format = (schema && { value: schema }) as { value: typeof Row };
  const own = topic('issues', { keep: 'latest', ...format, indexes });
  const tables = {
    issues: own,
    comments: table(own, 'comments', { ...format, indexes }),
    people: table(own, 'people', { ...format }),
  };
  const byLetter = { i: own, c: tables.comments, p: tables.people } as unknown as Record<
    string,
    typeof own
  >;
  const changeRows = mutation('change', {
    topic: own,
    args: z.any(),
    async run(tx, writes: Write[]) {
      for (const write of writes) {
        const rows = tx.table(byLetter[write[0][0]!]!);
        const [key, value] = storedAs(write);
        await (value ? rows.set(key, value) : rows.delete(key));
      }
    },
  });
  return { ...tables, change: changeRows };
}
export type Board = ReturnType<typeof boardOf>;

const WITH_TEXTS = boardOf(Row);
export const { issues, comments, people, change } = WITH_TEXTS;

const askFor = (board: Board, options: object) =>
  mutation('ask', {
    topic: board.issues,
    args: z.any(),
    async run(tx, writes: Write[]) {
      await board.change.run(tx, writes);
      const entries = [...(await tx.query(options as { limit: number })).values()];
      const rows = 'with' in options ? entries : entries.map((value) => ({ value }));
      const found = JSON.stringify(plain(rows));
      await tx.table(board.people).set('answer', { text: found, at: 0, rank: 0, isOpen: true });
      return found;
    },
  });

/** Without `level`, nothing is hidden. */
function shownOf(rows: Rows, level: number | undefined): Rows {
  if (level === undefined) return rows;
  const isShown = (row: Row | undefined): boolean => !!row && row.rank <= level;
  return new Map(
    [...rows]
      .filter(([key, row]) => isShown(row) && (key[0] !== 'c' || isShown(rows.get(row.issue!))))
      .map(([key, row]) => [
        key,
        key[0] === 'i' && row.rank === level ? { ...row, person: undefined } : row,
      ]),
  );
}

/** A result in the form of `expected`. */
export function plain(found: unknown): unknown {
  if (Array.isArray(found)) return found.map(plain);
  if (typeof found !== 'object') return found ?? null;
  const { value, related = {} } = found as { value: Row; related?: object };
  const entries = Object.entries(related).map(([name, it]) => [name, plain(it)]);
  return { text: value.text, ...Object.fromEntries(entries) };
}

export interface Setup {
  readonly seed?: number;
  readonly board?: Board;
  readonly hasViews?: boolean;
  readonly hasPeers?: boolean;
  readonly scannedRowsPerSecond?: number;
  /** Of the query that the mutation `ask` makes. */
  readonly options?: object;
}

export async function start({
  seed = 1,
  board = WITH_TEXTS,
  hasViews = false,
  hasPeers = false,
  scannedRowsPerSecond,
  options = {},
}: Setup = {}) {
  const ask = askFor(board, options);
  const state = { level: hasViews ? 2 : undefined, rows: new Map() as Rows, frames: '', views: 0 };
  const userOf = () => ({ id: 'ann', level: state.level! });
  type User = ReturnType<typeof userOf>;
  const sees = ({ level }: User, { value }: { value: Row }) => {
    state.views++;
    return value.rank <= level;
  };
  const app = defineApp({
    topics: { issues: board.issues, comments: board.comments, people: board.people },
    authenticate: userOf,
    ...(scannedRowsPerSecond && { limits: { user: { scannedRowsPerSecond } } }),
    rooms: {
      team: {
        read: () => true,
        mutations: [board.change, ask],
        ...(hasViews && {
          view: {
            issues: (user: User, row: { value: Row }) =>
              row.value.rank === user.level ? { except: ['person' as const] } : sees(user, row),
            comments: childOf(board.issues, 'issue', sees as never) as never,
            people: sees,
          },
        }),
      },
    },
  });
  const world = await startBoard(app, {
    seed,
    ...(hasPeers && { servers: 2, sharesPartitions: true }),
  });
  const server = world.servers[seed % world.servers.length]!.server!;
  const { accept } = server;
  Object.assign(server, {
    accept: (...[connection, ...rest]: Parameters<typeof accept>) =>
      accept(resumable(connection), ...rest),
  });
  const random = new SeededRandom(seed, 'relations');
  const below = (end: number): number => random.below(end);
  let texts = 0;
  function rowFor(key: string): Row {
    const issue = key[0] === 'c' || below(3) > 0 ? { issue: `i${below(6)}` } : {};
    const person = below(6) > 0 ? { person: `p${below(4)}` } : {};
    return {
      text: `<${texts++}>`,
      at: below(9),
      rank: [0, 0, 0, 1, 2, 3][below(6)]!,
      isOpen: below(3) > 0,
      ...issue,
      ...person,
    };
  }
  const KEYS = [
    ...numbers(6).map((n) => `i${n}`),
    ...numbers(16).map((n) => `c${n}`),
    ...numbers(4).map((n) => `p${n}`),
  ];
  const someWrites = (): Write[] =>
    numbers(1 + below(3)).map(() => {
      const key = KEYS[below(2) ? below(6) : below(KEYS.length)]!;
      // Under `childOf`, a user cannot create a row again whose key has children.
      const mayDelete = !hasViews || key[0] !== 'i';
      return [key, mayDelete && below(6) === 0 ? null : rowFor(key)];
    });
  function note(writes: readonly Write[]): void {
    for (const [key, value] of writes)
      if (value) state.rows.set(key, value);
      else state.rows.delete(key);
  }
  const owner = server.room('team');
  async function write(writes: Write[]): Promise<void> {
    note(writes);
    await world.result(owner.mutate(board.change, writes, { user: userOf() }));
  }
  await write(KEYS.map((key) => [key, rowFor(key)]));
  const page = new ClientPage(world, 'ann');
  page.server = seed % world.servers.length;
  page.onConnection = (connection) => {
    const begin = connection.start.bind(connection);
    connection.start = (handler) =>
      begin({
        onDrain: () => handler.onDrain(),
        onClose: (...reason) => handler.onClose(...reason),
        onBytes(bytes, ...rest) {
          state.frames += new TextDecoder().decode(bytes);
          handler.onBytes(bytes, ...rest);
        },
      });
  };
  await page.lead();
  const room = page.front().room('team');
  const shown = (): Rows => new Map(shownOf(state.rows, state.level));
  return {
    ask,
    world,
    server,
    owner,
    page,
    room,
    state,
    userOf,
    below,
    rowFor,
    someWrites,
    note,
    write,
    shown,
  };
}

export const SEEDS = Number(
  (globalThis as { process?: { env: Record<string, string> } }).process?.env['RELATION_SEEDS'] ?? 1,
);

/** Runs seeded actions, and compares after each. */
export async function compareWithLoops(setup: Setup, { options, expected }: Case): Promise<void> {
  const asked = options as { readonly limit: number };
  const { board = WITH_TEXTS } = setup;
  const test = await start({ ...setup, options });
  const { world, server, owner, page, state, userOf, below, someWrites, write, shown } = test;
  let { room } = test;
  let limit = 3;
  let store = query(room, board.issues, asked);
  let seen = watched(store);
  const right = (): unknown => expected(shown(), limit);
  async function reconnect(): Promise<void> {
    page.setOffline(false);
    await world.wait(3000);
  }
  async function goOffline(): Promise<void> {
    page.setOffline(true);
    await world.wait(1500);
  }
  const actions: Record<string, () => Promise<void>> = {
    async write() {
      const before = right();
      const from = seen.all.length;
      await write(someWrites());
      await world.wait(300);
      for (const { rows } of seen.all.slice(from))
        expect([before, right()]).toContainEqual(plain(rows));
    },
    async storm() {
      const writes = numbers(6).map(someWrites);
      writes.forEach(test.note);
      const calls = writes.map((it) => owner.mutate(board.change, it, { user: userOf() }));
      store.loadMore(1);
      limit++;
      await world.result(Promise.all([...calls, server.recheck({ user: 'ann' })]));
      // Versions in between may have been sent.
      await world.wait(1000);
      state.frames = '';
    },
    async pending() {
      const writes = someWrites();
      test.note(writes);
      void room.mutate(board.change, writes);
    },
    async offlineWrite() {
      await goOffline();
      expect([plain(seen().rows), seen().isComplete]).toEqual([right(), true]);
      await actions['pending']!();
      await world.wait(300);
      if (seen().isComplete && !setup.hasViews) expect(plain(seen().rows)).toEqual(right());
      await reconnect();
    },
    async away() {
      await goOffline();
      await write(someWrites());
      await reconnect();
    },
    async reload() {
      seen.stop();
      await world.wait(2500);
      const stored = limit === 3 && right();
      page.crash();
      page.setOffline(true);
      await write(someWrites());
      await page.lead();
      room = page.front().room('team');
      limit = 3;
      store = query(room, board.issues, asked);
      seen = watched(store);
      await world.wait(3000);
      if (stored) expect([plain(seen().rows), seen().isComplete]).toEqual([stored, true]);
      await reconnect();
    },
    async more() {
      store.loadMore(1);
      limit++;
    },
    async recheck() {
      if (setup.hasViews) state.level = 1 + below(3);
      await world.result(server.recheck({ user: 'ann' }));
    },
    async sleep() {
      if (world.servers[0]!.sharing !== undefined) return;
      await world.wait(6000);
      const pages = [...(await world.result(server.suspension.suspend()))];
      expect(pages).toHaveLength(1);
      const identify = async () => ({ user: userOf(), expiresAtMs: undefined });
      server.suspension.resume(
        pages.map(([connection, saved]) => ({ connection, identify, saved })),
      );
      await actions['write']!();
    },
    async serverCode() {
      const user = userOf();
      const first = expected(shown());
      expect(plain(await world.result(owner.query(board.issues, { ...asked, user })))).toEqual(
        first,
      );
      const preloaded = await world.result(owner.preload(board.issues, { user, query: asked }));
      const { rows, isComplete } = preloadedQuery(
        undefined,
        board.issues,
        preloaded,
        asked,
      ).getSnapshot();
      expect([plain(rows), isComplete]).toEqual([first, true]);
      state.frames += JSON.stringify(preloaded).replaceAll('%3c', '<').replaceAll('%3e', '>');
      const { value } = await world.result(owner.mutate(test.ask, [], { user }));
      expect(JSON.parse(value)).toEqual(expected(state.rows));
    },
  };
  const names = [...Object.keys(actions), 'write', 'write', 'write', 'write'];
  for (const step of numbers(30)) {
    const name = step === 0 ? 'recheck' : names[below(names.length)]!;
    const before = shown();
    await actions[name]!();
    await world.wait(1000);
    const { rows, isComplete, error } = seen();
    expect([plain(rows), isComplete, error], `${step} ${name}`).toEqual([right(), true, undefined]);
    const allowed = [...before.values(), ...shown().values()].map(({ text }) => text);
    expect(allowed, `${step} ${name}`).toEqual(
      expect.arrayContaining(state.frames.match(/<\d+>/g) ?? []),
    );
    state.frames = '';
  }
  expect(page.errors).toEqual([]);
}

export const rowAt = (at: number, more?: Partial<Row>): Row => ({
  text: `at ${at}`,
  at,
  rank: 0,
  isOpen: true,
  ...more,
});
