/** Tests that a row travels once, however many queries of a page have it. */
import { utf8Decode } from '@odradek/protocol';
import type { Connection } from '@odradek/ports';
import { defineApp, query, table, topic } from '@odradek/rooms/strict';
import { FrameReader, decodeRecords, encodeRecord, frameHead } from '@odradek/rooms/wire';
import { lenderIdOf, offeredIn, type FromServer } from '@odradek/rooms/wire';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { resumable } from '../testing/resumable.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';

interface Row {
  readonly n: number;
  readonly text: string;
  readonly price?: number;
}

const name = 'team/1';
const ROWS = 60;
/** A store without subscribers has closed after this time, and its rows are stored. */
const CLOSED_MS = 1500;
const options = { keep: 'latest', indexes: { byNumber: ['n'] } } as const;
/** It has neither a table nor a view, so its rows are forwarded. */
const plain = topic<Row>('plain', options);
const cards = topic<Row>('cards', options);
const offers = table<Row>(cards, 'offers', { indexes: options.indexes });
type Source = typeof plain;
type Wanted = { index: 'byNumber'; limit: number; order?: 'desc' } | { key: { in: string[] } };

const first = (limit: number) => ({ index: 'byNumber', limit }) as const;
const keys = (count: number): string[] => numbers(count).map((_, n) => `k${n}`);
const keysOf = ({ rows }: { rows: readonly { id: string }[] }): string[] =>
  rows.map(({ id }) => id);

/** Notes the rows that come whole on a page's connections. */
class Tap {
  /** Makes the digest of each reference wrong. */
  spoilsReferences = false;
  #texts: string[] = [];

  /** The texts of the rows that have come since the last call, sorted. */
  take(): string[] {
    return this.#texts.splice(0).sort();
  }

  attach(connection: Connection): void {
    const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
    const start = connection.start.bind(connection);
    connection.start = (handler) =>
      start({
        onDrain: () => handler.onDrain(),
        onClose: (...reason) => handler.onClose(...reason),
        onBytes: (bytes) => {
          frames.add(bytes, false);
          for (let frame; (frame = frames.next());) {
            const body = this.#pass(frame.body);
            const head = frameHead(frame.message as FromServer, body.length);
            handler.onBytes(Uint8Array.from([...head, ...body]), true);
          }
        },
      });
  }

  #pass(body: Uint8Array): number[] {
    return decodeRecords(body).flatMap((record) => {
      if (record.key && record.value)
        this.#texts.push((JSON.parse(utf8Decode(record.value)) as Row).text);
      const isSpoilt = this.spoilsReferences && lenderIdOf(record) !== undefined;
      return [...encodeRecord(isSpoilt ? { ...record, timestampMs: 1 } : record)];
    });
  }
}

async function start(source: Source, servers = 1) {
  const rights = { seesPrices: true };
  const app = defineApp({
    topics: { plain, cards, offers },
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: {
      'team/:id': {
        read: () => true,
        write: { plain: () => true, cards: () => true, offers: () => true },
        view: { offers: () => rights.seesPrices || { except: ['price'] } },
      },
    },
  });
  // Only a server without peers can sleep.
  const world = await startBoard(
    app,
    servers > 1 ? { servers, sharesPartitions: {} } : { sharesPartitions: false },
  );
  const { server } = world.servers[0]!;
  const write = (key: string, value: Row | null) =>
    world.result(server!.room(name).publish(source, { key, value }));
  const rows = keys(ROWS).map((key, n) => ({ key, value: { n, text: key, price: 7 } }));
  await world.result(Promise.all(rows.map((row) => server!.room(name).publish(source, row))));
  const tap = new Tap();
  const page = new ClientPage(world, 'ann');
  page.onConnection = (connection) => tap.attach(connection);
  let room = page.front().room(name);
  await page.lead();
  const open = async (wanted: Wanted) => {
    const snapshot = watched(query(room, source, wanted));
    await world.wait(300);
    expect(snapshot().isComplete).toBe(true);
    return snapshot;
  };
  const follows = () => page.sent.filter((it) => it.type === 'follow');
  /** Closes the stores and ends the tab when they are stored. The next tab has nothing but the storage. */
  const reload = async (...stores: { stop(): void }[]) => {
    for (const store of stores) store.stop();
    await world.wait(CLOSED_MS);
    page.crash();
    tap.take();
    room = page.front().room(name);
    return room;
  };
  /** How many rows each offer has named. */
  const offered = () => follows().flatMap(({ offer }) => (offer ? offeredIn(offer).length : []));
  return { world, server: server!, rights, write, tap, page, room, open, follows, reload, offered };
}

describe.each([
  ['a plain topic', plain],
  ['a topic with a table', cards],
  ['a table with a view', offers as unknown as Source],
])('a row of %s', (_, source) => {
  it('travels once for windows that overlap, when they load and when it changes', async () => {
    const { world, write, tap, open, follows } = await start(source);
    await open({ key: { in: keys(50) } });
    expect(tap.take()).toEqual(keys(50).sort());
    const listed = await open({ key: { in: keys(51) } });
    expect([tap.take(), keysOf(listed())]).toEqual([['k50'], keys(51).sort()]);
    const window = await open(first(53));
    expect([tap.take(), keysOf(window())]).toEqual([['k51', 'k52'], keys(53)]);
    const followCount = follows().length;
    await write('k0', { n: 0, text: 'changed' });
    await world.wait(300);
    expect(tap.take()).toEqual(['changed']);
    expect([listed, window].map((it) => it().rows[0]!.value.text)).toEqual(['changed', 'changed']);
    expect(follows()).toHaveLength(followCount);
  });

  it('travels once for a whole table and the windows beside it', async () => {
    const { world, write, tap, room, open, follows } = await start(source);
    const early = await open(first(10));
    const all = watched(room.rows(source));
    await world.wait(300);
    const late = await open({ ...first(10), order: 'desc' });
    expect([tap.take(), all().rows.size]).toEqual([keys(ROWS).sort(), ROWS]);
    const followCount = follows().length;
    await write('k0', { n: 100, text: 'moved' });
    await world.wait(300);
    expect([tap.take(), all().rows.get('k0')!.value.text]).toEqual([['moved'], 'moved']);
    expect([keysOf(early()), keysOf(late())[0]]).toEqual([keys(11).slice(1), 'k0']);
    expect(follows()).toHaveLength(followCount);
  });

  it('does not travel again if a resumed window has it', async () => {
    const { world, tap, page, open } = await start(source);
    await open(first(20));
    page.crash();
    tap.take();
    await page.lead();
    await world.wait(1000);
    const larger = await open(first(22));
    expect([tap.take(), keysOf(larger())]).toEqual([['k20', 'k21'], keys(22)]);
  });

  it('does not travel again after a reload with another query, unless it has changed', async () => {
    const { world, write, tap, page, room, open, reload, offered } = await start(source);
    await reload(await open(first(50)));
    expect(offered()).toEqual([]);
    await write('k21', { n: 21, text: 'changed' });
    await write('k22', null);
    await page.lead();
    const wanted = { ...first(40), order: 'desc' } as const;
    const latest = await open(wanted);
    const shown = keys(ROWS)
      .filter((key) => key !== 'k22')
      .slice(-40)
      .reverse();
    expect(keysOf(latest())).toEqual(shown);
    expect(tap.take()).toEqual(['changed', ...keys(ROWS).slice(50)]);
    expect(offered()).toEqual([40]);

    await reload(latest);
    await page.lead();
    const listed = await open({ key: { in: ['k1', 'k21', 'k59'] } });
    expect(listed().rows.map(({ value }) => value.text)).toEqual(['k1', 'changed', 'k59']);
    listed.stop();
    await world.wait(CLOSED_MS);
    const all = watched(room.rows(source));
    await world.wait(300);
    expect([tap.take(), all().rows.size]).toEqual([[], ROWS - 1]);

    await reload(all);
    await page.lead();
    await open(wanted);
    expect([offered(), page.errors]).toEqual([[40, 3, ROWS - 1], []]);
  });

  it('does not travel again for the first query of a device that has all rows', async () => {
    const { world, tap, page, room, open, reload } = await start(source);
    const all = watched(room.rows(source));
    await world.wait(300);
    await reload(all);
    await page.lead();
    expect([keysOf((await open(first(10)))()), tap.take()]).toEqual([keys(10), []]);
  });
});

describe('an offer of stored rows', () => {
  it('does not bring back a field that the view has hidden since', async () => {
    const { rights, tap, page, open, reload, offered } = await start(offers as unknown as Source);
    await reload(await open(first(10)));
    rights.seesPrices = false;
    await page.lead();
    const { rows } = (await open(first(5)))();
    expect(rows.map(({ value }) => value.price)).toEqual(Array(5).fill(undefined));
    expect([offered(), tap.take().slice(0, 5)]).toEqual([[5], keys(5)]);
  });

  it.each([0, 1])('works through server %i of two', async (server) => {
    const { world, tap, page, open, reload } = await start(cards, 2);
    await reload(await open(first(10)));
    page.server = server;
    await page.lead();
    await world.wait(500);
    expect([keysOf((await open(first(11)))()), tap.take()]).toEqual([keys(11), ['k10']]);
  });

  it('leaves an answer that goes on after its server has slept', async () => {
    const { world, server, write, tap, page, open, reload } = await start(cards);
    await reload(await open(first(10)));
    const { accept } = server;
    Object.assign(server, {
      accept: (...[connection, ...rest]: Parameters<typeof accept>) =>
        accept(resumable(connection), ...rest),
    });
    await page.lead();
    const window = await open(first(5));
    await world.wait(3000);
    const pages = [...(await world.result(server.suspension.suspend()))];
    expect(pages).toHaveLength(1);
    const identify = async () => ({ user: { id: 'ann' }, expiresAtMs: undefined });
    server.suspension.resume(pages.map(([connection, saved]) => ({ connection, identify, saved })));
    expect(tap.take()).toEqual([]);
    await write('k0', null);
    await world.wait(300);
    expect(keysOf(window())).toEqual(keys(6).slice(1));
  });

  it('is not repeated after a wrong reference', async () => {
    const { tap, page, open, reload, offered } = await start(plain);
    await reload(await open(first(10)));
    tap.spoilsReferences = true;
    await page.lead();
    expect([keysOf((await open(first(5)))()), offered()]).toEqual([keys(5), [5]]);
  });

  it('is left out if the storage is slow', async () => {
    const { world, tap, page, open, offered } = await start(plain);
    (await open(first(10))).stop();
    await world.wait(CLOSED_MS);
    tap.take();
    page.storage.transact = () => new Promise(() => {});
    await open(first(5));
    expect([offered(), tap.take()]).toEqual([[], keys(5)]);
  });

  it('has only the rows of named keys and of the same index beside many stored rows', async () => {
    const { world, write, tap, page, open, reload, offered } = await start(plain);
    const text = 'x'.repeat(20_000);
    const large = keys(15).map((key) => `large ${key}`);
    for (const key of large) await write(key, { n: 100, text });
    await reload(await open({ key: { in: large } }), await open(first(10)));
    await page.lead();
    const window = await open(first(12));
    expect(tap.take()).toEqual(['k10', 'k11']);
    window.stop();
    await world.wait(CLOSED_MS);
    await open({ key: { in: ['k3', large[0]!] } });
    expect([offered(), tap.take()]).toEqual([[10, 2], []]);
  });
});

describe('a reference', () => {
  it('finds a row that came for a query which the page has just closed', async () => {
    const { world, write, tap, page, open, follows } = await start(plain);
    let sendHeld = (): void => {};
    let isHolding = false;
    const held: Uint8Array[] = [];
    page.crash();
    page.onConnection = (connection) => {
      const send = connection.send.bind(connection);
      tap.attach(connection);
      connection.send = (chunks) => (isHolding ? held.push(...chunks) > 0 : send(chunks));
      sendHeld = () => void send(held.splice(0));
    };
    await page.lead();
    const small = await open(first(5));
    const large = await open(first(10));
    const followCount = follows().length;
    tap.take();
    isHolding = true;
    small.stop();
    await world.until(() => held.length > 0);
    await write('k0', { n: 0, text: 'changed' });
    await world.wait(300);
    expect([tap.take(), large().rows[0]!.value.text]).toEqual([['changed'], 'changed']);
    sendHeld();
    expect(follows()).toHaveLength(followCount);
  });

  it('does not bring back a field that a recheck has hidden', async () => {
    const source = offers as unknown as Source;
    const { world, server, rights, tap, room, open, follows } = await start(source);
    const all = watched(room.rows(source));
    const windows = [await open(first(5)), await open(first(10))];
    const followCount = follows().length;
    tap.take();
    rights.seesPrices = false;
    await world.result(server.recheck({}));
    await world.wait(1000);
    const shown = [...all().rows.values(), ...windows.flatMap((it) => it().rows)];
    expect(shown.map(({ value }) => value.price)).toEqual(Array(ROWS + 15).fill(undefined));
    expect(tap.take()).toEqual(keys(ROWS).sort());
    expect(follows()).toHaveLength(followCount);
  });

  it("ends the prediction of the page's own write", async () => {
    const { world, tap, room, open } = await start(plain);
    const windows = [await open(first(5)), await open(first(10))];
    tap.take();
    await world.result(room.publish(plain, { key: 'k0', value: { n: 0, text: 'own' } }));
    await world.wait(300);
    expect(tap.take()).toEqual(['own']);
    for (const window of windows)
      expect(window().rows[0]).toMatchObject({ value: { text: 'own' }, isPending: false });
  });

  it('that the page cannot resolve makes it ask for whole rows until it connects again', async () => {
    const { world, tap, page, open, follows } = await start(plain);
    await open(first(5));
    const followCount = follows().length;
    tap.spoilsReferences = true;
    expect(keysOf((await open(first(10)))())).toEqual(keys(10));
    const asked = follows().slice(followCount);
    expect(asked.map(({ references }) => references)).toEqual([true, true, false]);
    page.setOffline(true);
    await world.wait(2000);
    page.setOffline(false);
    await world.wait(2000);
    const again = follows().slice(followCount + asked.length);
    expect(new Set(again.map(({ references }) => references))).toEqual(new Set([true]));
  });
});
