/** Compares what the devices have written and seen with the log, as a Kafka client reads it. */
import { readTopic, type Cluster } from '@odradek/client';
import { versionOf } from '@odradek/client/versions';
import { utf8Decode } from '@odradek/protocol';
import { AUTHOR_HEADER, MARK_HEADER, parseRecordKey } from '@odradek/rooms/records';
import { COUNTER, ROOMS, SHARED, idOf, type Row, type Said } from './chat.ts';
import { WINDOW, type Device } from './device.ts';
import { meaningOf, type Release } from './releases.ts';

interface Logged<V> {
  readonly room: string;
  readonly key: string | null;
  readonly author: string | undefined;
  readonly value: V;
}

export interface Log {
  readonly said: readonly Logged<Said>[];
  readonly likes: readonly Logged<Said>[];
  readonly rows: readonly Logged<Row | null>[];
}

export const readLog = async (
  cluster: Cluster,
  { messages, tasks, likes }: Release,
): Promise<Log> => ({
  likes: likes ? await readAll(cluster, likes.name) : [],
  said: await readAll(cluster, messages.name),
  rows: await readAll(cluster, tasks.name),
});

export async function readAll<V>(cluster: Cluster, topic: string): Promise<Logged<V>[]> {
  const all: Logged<V>[] = [];
  for await (const records of readTopic(cluster, {
    topic,
    from: { at: 'earliest' },
    until: { at: 'latest' },
  }))
    for (const { key, value, headers } of records) {
      if (headers.some((header) => header.key === MARK_HEADER)) continue;
      const author = headers.find((header) => header.key === AUTHOR_HEADER)?.value;
      all.push({
        ...parseRecordKey(key!),
        author: author ? utf8Decode(author) : undefined,
        value: (value && meaningOf(versionOf({ headers }), JSON.parse(utf8Decode(value)))) as V,
      });
    }
  return all;
}

/** The rules that the log itself must keep. */
export function* problemsOfLog(log: Log, devices: readonly Device[]): Generator<string> {
  const written = new Set([...log.said, ...log.likes].map(({ value }) => idOf(value)));
  if (written.size < log.said.length + log.likes.length) yield 'a write is in the log twice';
  for (const device of devices) {
    for (const id of device.published.keys())
      if (!written.has(id) && !device.refused.has(id)) yield `${id} is neither written nor refused`;
    for (const id of device.refused) if (written.has(id)) yield `${id} is both written and refused`;
  }
  const last = new Map<string, number>();
  for (const { room, author, value } of log.said) {
    if (author !== devices.find(({ machine }) => machine === value.device)!.user)
      yield `${idOf(value)} has the author ${author}`;
    if (value.number <= (last.get(`${room} ${value.device}`) ?? 0))
      yield `${idOf(value)} is repeated or late in ${room}`;
    last.set(`${room} ${value.device}`, value.number);
  }
  const latest = new Map<string, Row>();
  for (const { room, key, value } of log.rows) {
    const previous = latest.get(`${room} ${key}`) ?? {};
    latest.set(`${room} ${key}`, value ?? {});
    if (key === COUNTER && value!['count'] !== (previous['count'] ?? 0) + 1)
      yield `the counter of ${room} goes from ${previous['count']} to ${value!['count']}`;
    if (
      key === SHARED &&
      Object.entries(previous).some(([field, number]) => !(value![field]! >= number))
    )
      yield `a field of ${room} was lost: ${JSON.stringify([previous, value])}`;
  }
}

/** How the copies of a device differ from the log. They may still be catching up. */
export function* differencesOf(log: Log, device: Device): Generator<string> {
  const { version, messages, tasks } = device.release;
  for (const name of ROOMS) {
    const room = device.front!.room(name);
    const said = log.said.filter((record) => record.room === name);
    const ids = said.map(({ value }) => idOf(value));
    const rows = new Map(
      log.rows.filter((record) => record.room === name).map(({ key, value }) => [key!, value]),
    );
    const shown = room.timeline(messages, { last: WINDOW }).getSnapshot().messages;
    const shownRows = [...room.rows(tasks).getSnapshot().rows];
    const comparisons = {
      follow: [device.followed.get(name)!.map(({ value }) => idOf(value)), ids],
      timeline: [
        shown.map(({ value, isPending }) => (isPending ? '?' : idOf(meaningOf(version, value)))),
        ids.slice(-Math.max(WINDOW, shown.length)),
      ],
      rows: [
        shownRows.map(([key, { value }]) => textOf(key, meaningOf(version, value))).sort(),
        [...rows].flatMap(([key, row]) => (row === null ? [] : textOf(key, row))).sort(),
      ],
      unread: [
        room.unread(messages).getSnapshot(),
        said.filter(({ author }) => author !== device.user).length,
      ],
    };
    for (const [what, [has, wanted]] of Object.entries(comparisons))
      if (String(has) !== String(wanted))
        yield `${what} of ${device.machine} in ${name} has ${String(has)} instead of ${String(wanted)}`;
  }
}

const textOf = (key: string, row: Row): string => JSON.stringify([key, Object.entries(row).sort()]);
