/** The table of readers. Each must agree with the model in each room. */
import type { Table } from '@odradek/rooms/store';
import { isDeepStrictEqual } from 'node:util';
import {
  count,
  defineApp,
  pendingWrites,
  preloadedRows,
  preloadedTimeline,
  query,
} from '@odradek/rooms';
import { RoomOperator, checkDeploy } from '@odradek/rooms/operator';
import { z } from 'zod';
import {
  LATEST,
  TOPICS,
  asWritten,
  inVersion,
  readerTopics,
  topicsOf,
  type TopicName,
} from './app.ts';
import type { Browser } from './browser.ts';
import { USERS } from './model.ts';
import { eventsOf, firstValuesOf, isReadable, rowsOf, unreadOf } from './room.ts';
import type { Item, Room, Value, Version } from './room.ts';
import { GUEST } from './site.ts';
import { pendingOf, type Pair } from './step.ts';
import { eventOf, lineOf, type Seen } from './values.ts';

export interface Comparison {
  readonly of: string;
  readonly product: readonly string[];
  readonly model: readonly string[];
}

export interface Reading extends Pair {
  readonly room: string;
  /** A page that has just been opened, and what its `follow` has got. */
  readonly visitor: Browser;
  readonly followed: readonly Seen[];
}

type Reader = (reading: Reading) => Iterable<Comparison> | AsyncIterable<Comparison>;

const ITEMS: Record<TopicName, (room: Room) => Item[]> = { messages: eventsOf, tasks: rowsOf };
const READER_TOPICS = { 1: readerTopics(1), 2: readerTopics(2) };

export const READERS: Readonly<Record<string, Reader>> = {
  *timeline(reading) {
    for (const { name, browser, copy, version } of pagesOf(reading)) {
      const { messages } = browser.timeline(reading.room).getSnapshot();
      yield compare(name, messages, eventsOf(copy), version);
    }
  },
  *rows(reading) {
    for (const { name, browser, copy, version } of pagesOf(reading)) {
      const { rows } = browser.room(reading.room).rows(browser.topics.tasks).getSnapshot();
      yield compare(name, [...rows.values()], rowsOf(copy), version);
    }
  },
  *query(reading) {
    for (const { name, browser, copy, version, isOnline } of pagesOf(reading)) {
      const [room, all] = [browser.room(reading.room), rowsOf(copy)];
      const counted = count(room, browser.topics.tasks).getSnapshot().count;
      yield { of: name, product: [`${counted}`], model: [`${all.length}`] };
      // An index has the rows that its server can read, and an offline page had an unknown server.
      const common = Math.min(version, isOnline ? reading.model.version : 1) as Version;
      if (!all.every((it) => isReadable(it, common))) continue;
      all.sort(
        (one, other) => one.value.write - other.value.write || (one.name < other.name ? -1 : 1),
      );
      const { rows } = query(room, browser.topics.tasks, LATEST).getSnapshot();
      yield compare(name, rows, all.slice(-1), version);
    }
  },

  *prediction({ model, site, room }) {
    for (const [name, { version }] of model.pages) {
      const copy = model.predicted(name, room);
      if (copy === undefined) continue;
      const browser = site.browser(name);
      const { rows } = browser.room(room).rows(browser.topics.tasks).getSnapshot();
      yield compare(name, [...rows.values()], rowsOf(copy), version);
      yield compare(name, browser.timeline(room).getSnapshot().messages, eventsOf(copy), version);
    }
  },
  *'pending writes'({ model, site, room }) {
    for (const [name, { isOnline }] of model.pages) {
      const { outbox, doomed } = model.seat(name, room);
      if (doomed.length > 0) continue;
      const writes = pendingWrites(site.browser(name).room(room)).getSnapshot();
      yield {
        of: name,
        product: writes.map(({ id, waitsFor }) => `${id} for ${waitsFor}`),
        model: outbox.map(({ id }, at) => {
          const waitsFor = !isOnline ? 'connection' : at === 0 ? 'server' : 'earlier write';
          return `${site.pageWrites.get(id)!.id} for ${waitsFor}`;
        }),
      };
    }
  },
  *completeness({ model, site, room }) {
    for (const [name, { isOnline, version }] of model.pages) {
      if (!isOnline) continue;
      const browser = site.browser(name);
      const stores = [browser.timeline(room), browser.room(room).rows(browser.topics.tasks)];
      const { hasRight } = model.seat(name, room);
      yield {
        of: name,
        product: stores.map((it) => `${it.getSnapshot().completeAtMs !== undefined}`),
        model: [eventsOf, rowsOf].map(
          (itemsOf) =>
            `${hasRight && itemsOf(model.room(room)).every((it) => it.version <= version)}`,
        ),
      };
    }
  },
  *repair(reading) {
    for (const { name, browser } of pagesOf(reading))
      for (const { room, isRight } of browser.repairs)
        yield {
          of: `${name} in ${room}`,
          product: [isRight ? 'enough' : 'loaded again'],
          model: ['enough'],
        };
  },
  *follow({ model, site, room, followed }) {
    const events = eventsOf(model.room(room));
    yield compare('a new loop', followed, events, 2);
    // A loop that keeps up gets each event once and in order, and no later change.
    const got = site.followed.get(room)!.map(({ value }) => eventOf(value));
    yield {
      of: 'a loop from the start',
      product: got.filter((id) => !model.room(room).removed.has(id)).map(String),
      model: events.map(({ name }) => String(name)),
    };
  },
  *unread(reading) {
    for (const { name, browser, copy, isOnline } of pagesOf(reading)) {
      if (!isOnline) continue;
      const unread = browser.room(reading.room).unread(browser.topics.messages).getSnapshot();
      const { user } = browser.page;
      // An erasure takes the marker. A page that still has access sets it again with its next request.
      const lacksMarker =
        copy.erasedAt.has(user) && unread === unreadOf({ ...copy, read: new Map() }, user);
      yield {
        of: name,
        product: [`${unread}`],
        model: [`${lacksMarker ? unread : unreadOf(copy, user)}`],
      };
    }
  },
  async *preload({ model, site, room }) {
    const { messages, tasks } = READER_TOPICS[2];
    const preload = (topic: TopicName) =>
      site.server.room(room).preload(topic, { user: { id: GUEST }, last: 1000 });
    const timeline = preloadedTimeline(undefined, messages, await preload('messages'));
    yield compare('messages', timeline.getSnapshot().messages, eventsOf(model.room(room)), 2);
    const { rows } = preloadedRows(undefined, tasks, await preload('tasks')).getSnapshot();
    yield compare('tasks', [...rows.values()], rowsOf(model.room(room)), 2);
  },
  async *read({ model, site, room }) {
    for (const topic of TOPICS) {
      // Without `onUnfit`, a record of a newer version fails the call.
      const options = { last: 1000, onUnfit() {} };
      const records = await site.server.room(room).read<Value>(topic, options);
      const seen = records.map((record) => ({ ...record, value: asWritten(record.value) }));
      yield compare(topic, seen, ITEMS[topic](model.room(room)), model.version);
    }
  },
  async *stream({ model, site, room }) {
    const { status, text } = await site.fetch(`streams/messages/${room}`, GUEST);
    const events = anonymous(firstValuesOf(model.room(room)));
    // A stream cannot skip an event that is too new and deliver it later, so it ends in front of it.
    const end = events.findIndex(({ version }) => version > model.version);
    if (end === 0 && status === 503) return;
    if (status !== 200) return yield { of: text, product: [`${status}`], model: ['200'] };
    const values = (JSON.parse(text) as Value[]).map((value) => ({ value }));
    yield compare('messages', values, end < 0 ? events : events.slice(0, end), model.version);
  },
  async *handler({ model, site, room }) {
    const { index, server } = site;
    yield { of: 'its ids', product: index.problems, model: [] };
    if (index.failing.has(room)) return;
    for (const topic of TOPICS) {
      for (const failure of await server.failures(topic).list())
        if (failure.room === room)
          await server
            .failures(topic)
            .retry(failure.id)
            .catch(() => {});
      // A write of a newer version may hold up its own room.
      if (model.room(room).newestVersion > model.version) continue;
      const items = ITEMS[topic](model.room(room)).filter((item) => isReadable(item, 2));
      const product = index.entriesOf(topic, room).map((entry) => lineOf(entry, 1));
      yield { of: topic, product: product.sort(), model: items.map(lineOfItem).sort() };
      if (topic !== 'tasks') continue;
      const failures = server.failures('lists');
      for (const failure of await failures.list())
        if (failure.room === room) await failures.retry(failure.id).catch(() => {});
      const tasks = index.entriesOf(topic, room);
      const listed = tasks.map(({ key, value }) => `${room} ${key} #${value.write}`);
      yield { of: 'lists', product: index.listedIn(room).sort(), model: listed.sort() };
    }
  },
  async *'room tail'({ model, site, room }) {
    const operator = new RoomOperator(site.bus.cluster, site.app.name);
    for (const topic of TOPICS) {
      const { records } = await operator.records(room, topic, { count: 1000 });
      const product = records.map(({ value, version, ...record }) =>
        lineOf(
          { ...record, value: JSON.parse(Buffer.from(value!).toString()) as Value },
          version as Version,
        ),
      );
      const lines = ITEMS[topic](model.room(room)).map(lineOfItem);
      yield { of: topic, product: product.sort(), model: lines.sort() };
    }
    await operator.close();
  },
  async *'room check'({ model, site, room }) {
    const product: string[] = [];
    for await (const found of checkDeploy(site.bus.cluster, REFUSING_APP, []))
      if (found.type === 'unfit' && found.room === room)
        product.push(/«(.*)»/.exec(found.problem)?.[1] ?? 'no migration');
    const items = TOPICS.flatMap((topic) => ITEMS[topic](model.room(room)));
    const lines = items.map((item) =>
      isReadable(item, 2) ? lineOf({ value: item.value }, 1) : 'no migration',
    );
    yield { of: 'a schema that nothing fits', product: product.sort(), model: lines.sort() };
  },
  *files({ model, site }) {
    // A program that passes headers on also copies the result of a mutation.
    if (model.erasedTexts.length === 0 || site.derived.size > 0) return;
    const files = [...site.world.brokers[0]!.disk.memory.files].map(([name, file]) => ({
      name,
      bytes: Buffer.from(file.read(0, file.sizeBytes)),
    }));
    for (const { machine, store } of site.world.servers)
      for (const [name, table] of store.tables)
        files.push({ name: `the store ${name} of ${machine}`, bytes: valuesIn(table) });
    for (const text of model.erasedTexts) {
      const name = files.find(({ bytes }) => bytes.includes(text))?.name;
      yield { of: text, product: [name ?? 'no file'], model: ['no file'] };
    }
  },
  *outcome({ model, site }) {
    for (const [id, expected] of model.outcomes) {
      const { outcome, detail = '' } = site.outcomes.get(id)!;
      if (outcome === 'pending' && model.seats.some((it) => it.doomed.includes(id))) continue;
      yield { of: `#${id} ${detail}`, product: [outcome], model: [expected] };
    }
    for (const id of model.supersededCalls) {
      const isTold = USERS.some((user) => site.browser(user).supersededCalls.has(id));
      yield {
        of: `the lost call #${id}`,
        product: isTold ? ['superseded'] : [],
        model: ['superseded'],
      };
    }
    for (const user of USERS) {
      if (model.seats.some((seat) => seat.user === user && seat.doomed.length > 0)) continue;
      const { pending } = site.browser(user).front.getSnapshot();
      yield {
        of: `the outbox of ${user}`,
        product: [`${pending}`],
        model: [`${pendingOf(model, user)}`],
      };
    }
  },
};

/** For servers that share the partitions. */
export const SHARED_READERS: Readonly<Record<string, Reader>> = {
  *presence({ model, site, room }) {
    const users = USERS.filter(
      (it) => model.pages.get(it)!.isOnline && model.seat(it, room).hasRight,
    );
    const expected = users.map((user) => `${user} ${model.pages.get(user)!.version}`).sort();
    for (const [of, members] of [
      ...users.map((it) => [it, site.browser(it).room(room).presence.getSnapshot()] as const),
      ...site.world.servers.map((it) => [it.machine, it.server!.room(room).members()] as const),
    ]) {
      const product = members.map(({ user, state }) => `${user.id} ${String(state)}`);
      yield { of, product: product.sort(), model: expected };
    }
  },
};

/** Its schema quotes each value, so `room check` lists all that it takes for the content of a room. */
const REFUSING_APP = defineApp({
  topics: topicsOf(
    2,
    z.custom(() => false, { error: ({ input }) => `«${lineOf({ value: input as Value }, 2)}»` }),
  ),
  authenticate: () => undefined,
  rooms: { ':name': { read: () => false } },
});

interface OpenPage {
  readonly name: string;
  readonly browser: Browser;
  readonly copy: Room;
  readonly version: Version;
  readonly isOnline: boolean;
}

/** A page with pending writes in the room is left to the reader `prediction`. */
function* pagesOf({ model, site, room, visitor }: Reading): Iterable<OpenPage> {
  const guest = { copy: model.room(room), version: 2, isOnline: true } as const;
  yield { ...guest, name: 'a new page', browser: visitor };
  yield { ...guest, name: 'a page that only reads', browser: site.browser(GUEST) };
  for (const [name, page] of model.pages) {
    const { copy, outbox, doomed } = model.seat(name, room);
    if (outbox.length + doomed.length === 0)
      yield { ...page, name, copy, browser: site.browser(name) };
  }
}

const anonymous = (items: readonly Item[]): Item[] =>
  items.map((item) => ({ ...item, author: null }));

const lineOfItem = ({ name, author, value, at }: Item): string =>
  lineOf(
    { key: typeof name === 'string' ? name : null, author, value, isPending: at === Infinity },
    1,
  );

/** Events have an order, and rows have none. In place of an item that is too new, a reader may keep an earlier value. */
function compare(
  of: string,
  seen: readonly Seen[],
  items: readonly Item[],
  version: Version,
): Comparison {
  const isEarlier = ({ key, value }: Seen): boolean =>
    items.some(
      (it) =>
        it.version > version &&
        it.name === (key ?? eventOf(value)) &&
        !isDeepStrictEqual(value, inVersion(it.value, it.version)),
    );
  const product = seen.filter((it) => !isEarlier(it)).map((it) => lineOf(it, version));
  const model = items.filter((it) => isReadable(it, version)).map(lineOfItem);
  return seen[0]?.key
    ? { of, product: product.sort(), model: model.sort() }
    : { of, product, model };
}

function valuesIn(table: Table): Buffer<ArrayBuffer> {
  const values: Uint8Array[] = [];
  for (let from = ''; ;) {
    const entries = table.scan({ from, to: '\ud7ff', count: 1000 });
    if (entries.length === 0) return Buffer.concat(values);
    values.push(...entries.map(([, value]) => value));
    from = `${entries.at(-1)![0]}\u0001`;
  }
}
