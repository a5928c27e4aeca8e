/** Tests what a room server offers to a bridge, with the real client and server in virtual time. */
import { topic } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import type { Mutation } from '@odradek/rooms';
import { defineApp } from '@odradek/rooms/app';
import type { OutsideCall, OutsideChange, StoredRow } from '@odradek/rooms/bridges';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ClientPage, watched } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';
import { add, boardApp, cards, notes, startBoard } from '../testing/test-board.ts';
import type { RoomsWorldOptions } from './rooms-world.ts';

const ROOM = 'team/1';
const LAST = { hasMore: false };
let position = 0;

const row = (
  key: string | null,
  n: number | null,
  more: Partial<OutsideChange> = {},
): OutsideChange => ({
  ...{ position: ++position, transaction: String(position), key, version: 1, author: null },
  ...{ value: n === null ? null : utf8Encode(`{"n":${n}}`), isOfTable: true, hasMore: true },
  ...more,
});

async function start(mutations: Mutation[] = [], options: Partial<RoomsWorldOptions> = {}) {
  const world = await startBoard(boardApp(mutations), options);
  const server = world.servers[0]!.server!;
  const port = server.bridgePort();
  const log = port.logOf('db');
  async function write(...changes: OutsideChange[]) {
    const witness = await world.result(log.write(ROOM, 'cards', changes));
    await world.wait(200);
    return witness;
  }
  async function open(user: string) {
    const page = new ClientPage(world, user);
    page.server = world.servers.length - 1;
    const front = page.front();
    const room = front.room(ROOM);
    await page.lead();
    const rows = watched(room.rows(cards));
    await world.wait(500);
    /** Each state that it has shown, without repetitions. */
    const shown = (): string[] =>
      rows.all
        .filter(({ isReady }) => isReady)
        .map((it) =>
          Array.from(it.rows, ([key, { value }]) => key + value!.n)
            .sort()
            .join(' '),
        )
        .filter((text, at, all) => text !== all[at - 1]);
    return { page, front, room, rows, shown };
  }
  return { world, server, port, log, write, open };
}

describe('a round', () => {
  // A capital letter is a call with the row, a small one a call without rows, and | the end of a write.
  it.each(['aB', 'Ab', 'a|B', 'A|b', 'Ab-', 'aB|-', 'a|B|-|-'])(
    'ends the predictions of all its calls as it is shown: %s',
    async (plan) => {
      const calls = new Map<string, OutsideCall<unknown>>();
      const outside: Mutation = {
        ...add,
        runOutside: async (call) => (calls.set(call.user.id, call), {}),
      };
      const { world, server, write, open } = await start([outside], { servers: 2 });
      const pages = [await open('a'), await open('b')];
      const made = await world.result(Promise.all(pages.map(({ room }) => room.mutate(add, 'k'))));
      await world.until(() => calls.size === 2);
      const changes: OutsideChange[] = [];
      for (const [at, letter] of [...plan].entries()) {
        const [author, hasMore] = [letter.toLowerCase(), at < plan.length - 1];
        if (letter !== author) changes.push(row('k', 2, { transaction: author }));
        if (letter === '|') await write(...changes.splice(0));
        else if (letter === '-') changes.push(row('x', null, { isVoid: true, hasMore }));
        else {
          const call = { ...calls.get(author)!, result: `"${author}"` };
          changes.push(row(null, null, { transaction: author, author, call, hasMore }));
        }
      }
      for (const { shown } of pages) expect(shown()).toEqual(['', 'k1']);
      await write(...changes);
      for (const { shown, front } of pages)
        expect([shown(), front.getSnapshot().pending]).toEqual([['', 'k1', 'k2'], 0]);
      expect(await world.result(Promise.all(made.map((it) => it.settled())))).toMatchObject([
        { value: 'a' },
        { value: 'b' },
      ]);
      const doubts: unknown[] = [];
      await world.result(
        server.eraseAuthor(plan.includes('A') ? 'a' : 'b', {
          rows: { cards: ({ doubt }) => (doubts.push(doubt), 'keep') },
        }),
      );
      expect(doubts).toEqual(['mutated']);
    },
  );

  it('stays whole while others write, rights are checked, and pages come or return', async () => {
    const { world, server, write, open } = await start();
    await write(row('a', 0), row('b', 0, LAST));
    const [live, checked, back] = [await open('live'), await open('checked'), await open('back')];
    await write(row('a', 1));
    back.page.setOffline(true);
    await world.result(server.room(ROOM).publish(cards, { key: 'c', value: { n: 9 } }));
    await world.result(server.recheck({ user: 'checked' }));
    back.page.setOffline(false);
    const late = await open('late');
    await write(row('b', 1, LAST), row('a', 2));
    expect(live.shown()).toEqual(['a0 b0', 'a1 b1 c9']);
    await write(row('b', 2, LAST));
    for (const { shown } of [live, checked, back, late]) {
      expect(shown().at(-1)).toBe('a2 b2 c9');
      for (const text of shown()) expect(text).toMatch(/^a(\d) b\1/);
    }
  });

  it('is shown at once to a page that falls behind within it', async () => {
    const { world, server, write, open } = await start();
    const { rows } = await open('ann');
    const value = utf8Encode(JSON.stringify({ n: 1, text: 'x'.repeat(2000) }));
    await write(...numbers(1500).map((n) => row(`k${n}`, 1, { value })));
    await world.wait(3000);
    await write(row('x', null, { isVoid: true, ...LAST }));
    expect(new Set(rows.all.map((it) => it.rows.size))).toEqual(new Set([0, 1500]));
    const behind = server.metrics().find(({ name }) => name.includes('behind'))!;
    expect(behind.samples).not.toMatchObject([{ value: 0 }]);
  });

  it('is waited for as long as it goes on, and no longer', async () => {
    const { world, write, open } = await start();
    const live = await open('ann');
    for (const n of numbers(4)) await world.wait(6000).then(() => write(row('a', n)));
    const late = await open('bob');
    await world.wait(11_000);
    expect([live.shown(), late.shown()]).toEqual([['', 'a3'], ['a3']]);
  });
});

describe('the log of a source', () => {
  it('takes each event once from bridges on the same and on other servers', async () => {
    const { world, server, log } = await start([], { servers: 2 });
    const other = world.servers[1]!.server!.bridgePort().logOf('db');
    const logs = [log, server.bridgePort().logOf('db'), other];
    const events = numbers(9).map((n) => row(null, n, LAST));
    for (const count of [1, 4, 7])
      await world.result(
        Promise.all(logs.map((it, at) => it.write(ROOM, 'notes', events.slice(0, count + at)))),
      );
    await world.result(log.sync('notes'));
    expect(await world.result(log.write(ROOM, 'notes', events.slice(0, 1)))).toMatchObject({
      position,
    });
    expect(await world.result(log.positionOf(ROOM, 'notes'))).toBe(position);
    expect(await world.result(server.room(ROOM).read(notes))).toMatchObject(
      numbers(9).map((n) => ({ value: { n } })),
    );

    const idsOf = async (outdated?: string) => [
      ...new Set(await world.result(Promise.all(logs.map((it) => it.id(outdated))))),
    ];
    const first = await idsOf();
    expect(await idsOf()).toEqual([first[0]]);
    expect(new Set([...first, ...(await idsOf(first[0]))]).size).toBe(2);
  });

  it('tells which rows are of its tables, and what changes would do', async () => {
    const { world, server, port, log, write, open } = await start();
    await write(
      ...[...'abcd'].map((key) => row(key, 1)),
      row('d', null),
      row('e', 1, { isOfTable: false, ...LAST }),
    );
    await world.result(port.logOf('other').write(ROOM, 'cards', [row('f', 1, LAST)]));
    await world.result(server.room(ROOM).update(cards, 'b', { n: 2 }));
    const { room, rows } = await open('ann');
    await world.result((await world.result(room.update(cards, 'c', { n: 2 }))).settled());
    expect(rows().rows.get('a')!.headers).toEqual(rows().rows.get('e')!.headers);
    const parts: (readonly StoredRow[])[] = [];
    await world.result(
      (async () => {
        for await (const part of log.rows('cards', 2)) parts.push(part);
      })(),
    );
    expect(
      parts.map((part) => part.map(({ key, isOfTable }) => (isOfTable ? `${key}!` : key)).join()),
    ).toEqual(['a!,e', 'f,b', 'c']);
    const changes = [
      row('a', 1),
      row('a', 1, { version: 2 }),
      row('b', 1),
      row('c', null),
      row('d', 1),
      row('d', null),
    ];
    const effects = await world.result(
      Promise.all([ROOM, 'team/2'].map((it) => log.effectsOf(it, 'cards', changes))),
    );
    expect(effects.map((it) => it.join(' '))).toEqual([
      'none changed changed deleted added none',
      'added added added none added none',
    ]);
  });
});

describe('the port of a bridge', () => {
  it('keeps the digits of long numbers, as far as the schema allows', async () => {
    const value = z.object({
      number: z.number().optional(),
      either: z.union([z.number(), z.string()]).optional(),
      asks: z
        .string()
        .refine(() => Promise.reject(Object.assign(new Error('down'), { code: 'ECONNREFUSED' })))
        .optional(),
    });
    const schema = {
      '~standard': {
        ...value['~standard'],
        validate: async (it: unknown) => {
          const { data, error } = await value.safeParseAsync(it);
          return error ? { issues: error.issues } : { value: data };
        },
      },
    };
    const topics = [cards, topic('typed', { value: schema }), topic('text', { value: 'string' })];
    const world = await startBoard(
      defineApp({ topics, authenticate: () => null, rooms: { news: { read: () => true } } }),
    );
    const port = world.servers[0]!.server!.bridgePort();
    const stored = async (name: string, text: string): Promise<string> => {
      const verdict = await port.validate(ROOM, name, row('k', 0, { value: utf8Encode(text) }));
      return typeof verdict === 'string' ? verdict : utf8Decode(verdict.value!);
    };
    const [integer, fraction] = ['1234567890123456789', '1.123456789012345678'];
    for (const digits of [
      integer,
      `-${integer}`,
      fraction,
      '1234567890123456800',
      '1e400',
      '1E-400',
    ])
      expect(await stored('cards', `{"é": [${digits}, 1,${digits}]}`)).toBe(
        `{"é": ["${digits}", 1,"${digits}"]}`,
      );
    const same = `[1.50, 42, 0.1, 1.500000000000000000, 0.30000000000000004, -0.0000000000000000, 9007199254740991, 1${'0'.repeat(30)}, 1e3, "\\"${integer}"]`;
    expect(await stored('cards', same)).toBe(same);
    expect(await stored('text', integer)).toBe(integer);
    for (const digits of [integer, fraction])
      expect(await stored('typed', `{"number": ${fraction}, "either": ${digits}}`)).toBe(
        `{"number": ${fraction}, "either": "${digits}"}`,
      );
    expect(await stored('typed', `{"number": ${integer}}`)).toContain('cast its column to text');
    expect(await stored('typed', `{"unknown": 1, "either": ${integer}}`)).toBe(
      `{"either":"${integer}"}`,
    );
    expect(await stored('typed', `{"number": true, "either": ${integer}}`)).not.toContain('cast');
    await expect(stored('typed', `{"asks": ${integer}}`)).rejects.toThrow('tries again');
  });

  it.each([0, 1])(
    'waits for a recheck only while one of %i other servers may have a lease',
    async (servers) => {
      const { world, port, write, open } = await start([], { servers, inBrokers: true });
      await world.wait(1000);
      expect(port.mayHaveReaders()).toBe(servers > 0);
      await open('ann');
      expect(port.mayHaveReaders()).toBe(true);
      await write(row('a', 1, LAST));
      const startMs = world.scheduler.nowMs;
      await world.result(port.recheck({ user: 'ann' }));
      expect(world.scheduler.nowMs - startMs > 100).toBe(servers > 0);
    },
  );

  it('merges the metrics of several bridges', async () => {
    const { server, port } = await start();
    const [remove] = [1, 2, 3].map((value) =>
      port.addMetrics(() => [
        { name: 'lag', help: '', type: 'gauge', samples: [{ labels: { db: `${value}` }, value }] },
      ]),
    );
    remove!();
    expect(server.metrics().filter(({ name }) => name === 'lag')).toMatchObject([
      { samples: [{ value: 2 }, { value: 3 }] },
    ]);
  });
});
