/**
 * An erasure that is repeated after a restore cannot find what the restore has lost, but pages still have that. These notes
 * in the state topic let the erasure and the lost writes meet, whichever comes first (admission/erased-writes.ts).
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import type { Position } from '../../records/room-record.ts';
import type { LogRecord, WriteName } from './log-record.ts';
import type { RoomLogs } from './room-logs.ts';
import { rowsIn } from './room-rows.ts';
import { authorTagOf } from './secret-hashes.ts';

/** By `TOPIC|TAG`, the topics and tables whose rows an author's last erasure has kept. `TOPIC|` has those that all erasures have kept. */
const ROW_ERASURES = '\u0000row erasures';
/** By the digest of a position or of a write, the events that must not return. */
const EVENT_ERASURES = '\u0000event erasures';
/** By the digest of a resent version, the tags of the authors of the lost versions on which it was written. */
const FORMER_AUTHORS = '\u0000former authors';
/** The same versions, for one of these authors. */
const heirsRoomOf = (topic: string, tag: string): string => `\u0000heirs/${topic}/${tag}`;

/** In place of a tag, for the versions that do not tell which one they have replaced. */
const UNKNOWN = 'unknown';

/** A version of a row. It has the same name before and after a restore. */
export interface VersionName {
  readonly room: string;
  readonly key: string;
  readonly acceptedMs: number;
  /** A result of `authorTagOf`. */
  readonly tag: string;
}

const digestOf = (...parts: readonly unknown[]): string =>
  bytesToHex(sha256(utf8Encode(JSON.stringify(parts))).subarray(0, 16));

const keyOfVersion = (topic: string, { room, key, acceptedMs, tag }: VersionName): string =>
  digestOf(topic, room, key, acceptedMs, tag);

const jsonIn = <T>(row: LogRecord): T => JSON.parse(utf8Decode(row.value!)) as T;

export async function noteRowErasure(
  logs: RoomLogs,
  topic: string,
  author: string,
  kept: readonly string[],
): Promise<void> {
  await Promise.all([
    logs.changeState(ROW_ERASURES, `${topic}|${authorTagOf(logs, author)}`, () =>
      JSON.stringify(kept),
    ),
    logs.changeState(ROW_ERASURES, `${topic}|`, (stored) => {
      const before = stored === undefined ? kept : (JSON.parse(stored) as string[]);
      return JSON.stringify(kept.filter((table) => before.includes(table)));
    }),
  ]);
}

/** Whether an erasure since that time has not kept the rows of the table. With the tag '', any erasure counts. */
export async function areRowsErased(
  logs: RoomLogs,
  { topic, table }: Readonly<Record<'topic' | 'table', string>>,
  tag: string,
  sinceMs: number,
): Promise<boolean> {
  const note = await logs.state.partition.row(ROW_ERASURES, `${topic}|${tag}`);
  return (
    note !== undefined && note.timestampMs >= sinceMs && !jsonIn<string[]>(note).includes(table)
  );
}

const keyOfEvent = (topic: string, room: string, event: Position | WriteName): string =>
  'writer' in event
    ? digestOf(topic, room, event.writer, event.sequence)
    : digestOf(topic, room, event.offset, event.timestampMs);

export const noteEventErasure = (
  logs: RoomLogs,
  topic: string,
  room: string,
  event: Position | WriteName,
): Promise<void> =>
  logs.changeState(EVENT_ERASURES, keyOfEvent(topic, room, event), (stored) =>
    stored === undefined ? '{}' : undefined,
  );

export const isEventErased = async (
  logs: RoomLogs,
  topic: string,
  room: string,
  event: Position | WriteName,
): Promise<boolean> =>
  (await logs.state.partition.row(EVENT_ERASURES, keyOfEvent(topic, room, event))) !== undefined;

export async function formerAuthorsOf(
  logs: RoomLogs,
  topic: string,
  version: VersionName,
): Promise<string[]> {
  const note = await logs.state.partition.row(FORMER_AUTHORS, keyOfVersion(topic, version));
  return note === undefined ? [] : jsonIn(note);
}

export async function noteFormerAuthors(
  logs: RoomLogs,
  topic: string,
  version: VersionName,
  tags: readonly string[],
): Promise<void> {
  const key = keyOfVersion(topic, version);
  await Promise.all([
    logs.changeState(FORMER_AUTHORS, key, (stored) => {
      const known = JSON.parse(stored ?? '[]') as string[];
      const added = tags.filter((tag) => !known.includes(tag));
      return added.length > 0 ? JSON.stringify([...known, ...added]) : undefined;
    }),
    ...tags.map((tag) =>
      logs.changeState(heirsRoomOf(topic, tag), key, (stored) =>
        stored === undefined ? JSON.stringify(version) : undefined,
      ),
    ),
  ]);
}

/** No server has signed such a version, so a row gets only one of these notes. */
export const noteUnknownAuthors = (
  logs: RoomLogs,
  topic: string,
  version: VersionName,
): Promise<void> =>
  logs.changeState(heirsRoomOf(topic, UNKNOWN), digestOf(version.room, version.key), () =>
    JSON.stringify(version),
  );

/** The version that it had replaced has returned while its write waited, so the log links it to its former authors again. */
export async function forgetHeir(
  logs: RoomLogs,
  topic: string,
  version: VersionName,
): Promise<void> {
  const key = keyOfVersion(topic, version);
  for (const tag of await formerAuthorsOf(logs, topic, version))
    await logs.changeState(heirsRoomOf(topic, tag), key, (stored) => stored && null);
}

/** The resent versions that were written on a lost version of the author. The log need not have them. */
export async function heirsOf(
  logs: RoomLogs,
  topic: string,
  author: string,
): Promise<VersionName[]> {
  const { partition } = logs.state;
  await partition.sync();
  const heirs: VersionName[] = [];
  for await (const notes of rowsIn(partition, heirsRoomOf(topic, authorTagOf(logs, author))))
    heirs.push(...notes.map(jsonIn<VersionName>));
  return heirs;
}

/** The same for all authors, as far as they were noted since that time. A version is listed once for each of its former authors. */
export async function recentHeirsOf(
  logs: RoomLogs,
  topic: string,
  sinceMs: number,
): Promise<VersionName[]> {
  const { partition } = logs.state;
  const prefix = heirsRoomOf(topic, '');
  await partition.sync();
  const names = await partition.ask(({ rooms }) => {
    const found: string[] = [];
    for (const name of rooms.names(prefix)) {
      if (!name.startsWith(prefix)) break;
      found.push(name);
    }
    return found;
  });
  const heirs: VersionName[] = [];
  for (const name of names)
    for await (const notes of rowsIn(partition, name))
      heirs.push(...notes.filter((it) => it.timestampMs >= sinceMs).map(jsonIn<VersionName>));
  return heirs;
}
