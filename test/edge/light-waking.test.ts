/** Tests in virtual time that wakings which store only their records stay cheap, and survive a kill at any point. */
import { topic } from '@odradek/client';
import { Transactions } from '@odradek/client/transactions';
import { buildBatch, crc32cJs, utf8Encode } from '@odradek/protocol';
import { preloadedTimeline } from '@odradek/rooms';
import { defineApp } from '@odradek/rooms/app';
import { describe, expect, it, vi } from 'vitest';
import { LightWaking } from '../../packages/edge/src/light-waking.ts';
import { FileTables } from '../../packages/storage/src/durable-object/file-tables.ts';
import { createTestStorage } from '../../packages/storage/src/durable-object/sql-js.testing.ts';
import { VirtualObject } from './virtual-object.ts';

const DAY_MS = 86_400_000;
const KIB = 1024;
const WATCHDOG_MS = 30_000;
const LEADER_EPOCH_AT = 12;
const SCHEMA = 'SELECT type, name, sql FROM sqlite_master WHERE sql NOT NULL';
const yes = (): boolean => true;
const messages = topic<string, string>('messages', { keep: { ms: DAY_MS } });
const app = defineApp({
  topics: [messages],
  authenticate: () => ({ id: 'ann' }),
  rooms: { ':name': { read: yes, write: { messages: yes } } },
});

const say = (object: VirtualObject, value: string, room = 'a'): Promise<unknown> =>
  object.result(object.server.rooms.room(room).publish(messages, { value }));

const textsOf = async (object: VirtualObject): Promise<unknown[]> =>
  (await object.result(object.server.rooms.room('a').read(messages, { last: 100 }))).map(
    ({ value }) => value,
  );

async function sleep(object: VirtualObject): Promise<void> {
  await object.wait(10_000);
  await object.until(() => object.timers.size === 0);
  await object.wait(10_000);
}

/** Its log has a segment of more than `bytes`, and the text "first" in the room `a`. */
async function asleepWith(bytes: number): Promise<VirtualObject> {
  const object = await VirtualObject.start({ app });
  for (let left = bytes; left > 0; left -= 32 * KIB) await say(object, 'x'.repeat(32 * KIB), 'b');
  await say(object, 'first');
  await sleep(object);
  return object;
}

const rowsOf = ({ writtenRows, otherWrites }: VirtualObject): number => writtenRows + otherWrites;

function fileOf({ storage }: VirtualObject, name: string): string {
  const query = 'SELECT CAST(bytes AS TEXT) AS text FROM odradek_pieces WHERE name = ?';
  return String(storage.sql.exec(query, name).toArray()[0]?.['text']);
}

type Row = Readonly<Record<string, unknown>>;

/** What a kill leaves. */
interface Remains {
  readonly tables: readonly (readonly [schema: Row, rows: readonly Row[]])[];
  readonly alarmInMs: number;
}

/** Returns the storage after each transaction of `work`. */
async function remainsDuring(
  object: VirtualObject,
  work: (soFar: readonly Remains[]) => Promise<void>,
): Promise<Remains[]> {
  const { sql } = object.storage;
  const { exec } = sql;
  const all: Remains[] = [];
  let depth = 0;
  const noting = <T>(change: () => T): T => {
    const before = object.writtenRows;
    depth++;
    try {
      return change();
    } finally {
      if (--depth === 0 && object.writtenRows > before)
        all.push({
          tables: exec(SCHEMA)
            .toArray()
            .map((row) => [
              row,
              row['type'] === 'table' ? exec(`SELECT * FROM "${row['name']}"`).toArray() : [],
            ]),
          alarmInMs: (object.alarmAtMs ?? Infinity) - Date.now(),
        });
    }
  };
  const { transactionSync } = object.storage;
  const spies = [
    vi.spyOn(sql, 'exec').mockImplementation((...query) => noting(() => exec(...query))),
    vi
      .spyOn(object.storage, 'transactionSync')
      .mockImplementation((change) => noting(() => transactionSync(change))),
  ];
  await work(all);
  for (const spy of spies) spy.mockRestore();
  return all;
}

function restore(object: VirtualObject, { tables, alarmInMs }: Remains): void {
  const { sql } = object.storage;
  object.crash();
  for (const { type, name } of sql.exec(SCHEMA).toArray())
    sql.exec(`DROP ${type} IF EXISTS "${name}"`);
  for (const [{ name, sql: create }, rows] of tables) {
    sql.exec(String(create));
    for (const row of rows.map(Object.values))
      sql.exec(`INSERT INTO "${name}" VALUES (${row.map(() => '?').join()})`, ...row);
  }
  object.setAlarm(Date.now() + alarmInMs);
}

describe.each([0, 96 * KIB])('with a segment of %d bytes', (bytes) => {
  it('loses nothing and keeps the watchdog, whichever transaction is the last', async () => {
    const object = await asleepWith(bytes);
    // The long one ends its light waking.
    const values = ['one', 'two', 'x'.repeat(17 * KIB), 'three'];
    /** How many transactions there were when each record was acknowledged. */
    const acknowledged: number[] = [];
    const all = await remainsDuring(object, async (soFar) => {
      for (const value of values) {
        await say(object, value);
        acknowledged.push(soFar.length);
        await sleep(object);
      }
    });
    expect(acknowledged.slice(0, 2)).toEqual([2, 3]);
    for (const [at, remains] of all.entries()) {
      expect(remains.alarmInMs).toBeLessThanOrEqual(WATCHDOG_MS);
      restore(object, remains);
      await say(object, 'after');
      await sleep(object);
      const texts = await textsOf(object);
      await sleep(object);
      expect(texts.length - 2).toBeGreaterThanOrEqual(
        acknowledged.filter((count) => count <= at + 1).length,
      );
      expect(texts).toEqual(['first', ...values.slice(0, texts.length - 2), 'after']);
    }
    expect(object.logged).toEqual([]);
  });

  it('deletes the records when the retention of the last light one ends', async () => {
    const object = await asleepWith(bytes);
    await object.wait(DAY_MS / 2);
    await say(object, 'late');
    await sleep(object);
    await object.wait((3 * DAY_MS) / 4);
    expect(await textsOf(object)).toContain('late');
    await object.wait(DAY_MS / 2);
    expect([object.alarmAtMs, await textsOf(object), object.logged]).toEqual([undefined, [], []]);
  });
});

it('writes few rows on average, and reads only the end of a long log', async () => {
  const [wakings, logBytes] = [60, 2048 * KIB];
  const object = await asleepWith(logBytes);
  const { exec } = object.storage.sql;
  let readBytes = 0;
  object.storage.sql.exec = (...query) => {
    const cursor = exec(...query);
    for (const { bytes } of cursor.toArray())
      if (bytes instanceof Uint8Array) readBytes += bytes.length;
    return cursor;
  };
  const [before, reads] = [rowsOf(object), [] as number[]];
  for (let count = 0; count < wakings; count++) {
    readBytes = 0;
    await say(object, 'x'.repeat(500));
    await sleep(object);
    reads.push(readBytes);
  }
  expect((rowsOf(object) - before) / wakings).toBeLessThan(7);
  expect(Math.max(...reads)).toBeLessThan(logBytes / 4);
  expect([(await textsOf(object)).length, object.logged]).toEqual([1 + wakings, []]);
});

it('ends a light waking for a record whose leader epoch is not in its file yet', async () => {
  const stored = new FileTables(await createTestStorage(), '');
  stored.replace('.kafka_cleanshutdown', utf8Encode('{"version":0,"brokerEpoch":1}'));
  stored.replace('t-0/leader-epoch-checkpoint', utf8Encode('0\n1\n0 0\n'));
  stored.replace('t-0/0.log', new Uint8Array(1));
  const waking = new LightWaking(stored, () => {});
  const staysLight = (epoch: number): boolean => {
    const batch = buildBatch({
      records: [{ timestampMs: 0, key: null, value: null }],
      crc32c: crc32cJs,
    });
    new DataView(batch.buffer, batch.byteOffset).setInt32(LEADER_EPOCH_AT, epoch);
    waking.append('t-0/0.log', waking.sizeOf('t-0/0.log')!, [batch]);
    return waking.isLight;
  };
  expect([staysLight(0), staysLight(1)]).toEqual([true, false]);
});

it('marks the clean stop with version 1 while a log is longer than the stop has left it', async () => {
  const object = await asleepWith(0);
  const versions: unknown[] = [];
  for (const value of [undefined, 'short', 'x'.repeat(17 * KIB)]) {
    await (value === undefined ? textsOf(object) : say(object, value));
    await sleep(object);
    versions.push(JSON.parse(fileOf(object, '.kafka_cleanshutdown')).version);
  }
  expect(versions).toEqual([0, 1, 0]);
});

it('hides an aborted transaction after a kill at any point', async () => {
  const object = await asleepWith(0);
  const abortOne = async (): Promise<void> => {
    const bus = await object.result(object.server.rooms.connect());
    const abort = new Transactions(bus.cluster, { id: 'one' }).run(async (transaction) => {
      await transaction.send('messages', { key: 'a', value: 'aborted' });
      throw new Error('no');
    });
    await expect(object.result(abort)).rejects.toThrow('no');
    await object.result(bus.close());
    await sleep(object);
  };
  // The first one changes the metadata, which alone would end a light waking.
  await abortOne();
  const all = await remainsDuring(object, abortOne);
  for (const remains of all) {
    restore(object, remains);
    expect(await textsOf(object)).toEqual(['first']);
    await sleep(object);
  }
});

it('reports a watchdog that cannot be set, and starts again', async () => {
  const object = await asleepWith(0);
  await textsOf(object);
  const crash = vi.spyOn(object, 'crash').mockImplementation(() => {});
  vi.spyOn(object, 'setAlarm').mockImplementationOnce(() => {
    throw new Error('the storage is away');
  });
  await say(object, 'unguarded');
  expect([crash.mock.calls.length, object.logged]).toEqual([
    1,
    [expect.stringContaining('the alarm cannot be set')],
  ]);
});

it('a preload wakes the object', async () => {
  const object = await asleepWith(0);
  const room = object.server.rooms.room('a');
  const preloaded = await object.result(room.preload(messages, { user: { id: 'ann' } }));
  const { messages: shown } = preloadedTimeline(undefined, messages, preloaded).getSnapshot();
  expect(shown).toMatchObject([{ value: 'first' }]);
});

it('continues a handler after a crash without any visitor', async () => {
  const handle = vi.fn<() => Promise<void>>(() => new Promise(() => {}));
  const object = await VirtualObject.start({
    app: defineApp({
      topics: [messages],
      authenticate: () => undefined,
      rooms: { ':name': { read: yes } },
      handlers: { mail: { topic: 'messages', handle } },
    }),
  });
  await say(object, 'first');
  // The alarm that the write has set is over by then.
  await object.wait(1.5 * WATCHDOG_MS);
  object.crash();
  handle.mockClear().mockResolvedValue();
  await object.wait(WATCHDOG_MS);
  expect(handle).toHaveBeenCalledOnce();
});

it.each([
  ['only server code', {}, 4],
  ['pages', { tasks: yes }, 6],
])('writes few rows for a lone row of a topic that %s may write', async (_, write, rows) => {
  const tasks = topic<string, string>('tasks', { keep: 'latest' });
  const rooms = { ':name': { read: yes, write } };
  const authenticate = () => ({ id: 'ann' });
  const object = await VirtualObject.start({
    app: defineApp({ topics: [tasks], authenticate, rooms }),
  });
  async function rowsFor(work: () => Promise<unknown>): Promise<number> {
    const before = rowsOf(object);
    await object.result(work());
    await sleep(object);
    return rowsOf(object) - before;
  }
  const room = () => object.server.rooms.room('a');
  const publish = () => room().publish(tasks, { key: 'a', value: 'text' });
  // The first waking is a full one, and the second has the first record since a full stop.
  await rowsFor(publish);
  await rowsFor(publish);
  expect(await rowsFor(publish)).toBe(rows);
  expect(await rowsFor(() => room().read(tasks))).toBe(0);
});
