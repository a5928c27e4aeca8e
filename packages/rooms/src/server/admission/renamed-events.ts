/**
 * If a restore loses a call whose answer never reached its page, nobody has a proof of the keys of its events (event-key-proofs.ts).
 * The call then makes new keys, while other writes may name the former ones. Both keys have the same *ending*, which comes from the
 * call's writer and sequence number. So whichever arrives second finds the other's record by it.
 */
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import { isEventTable } from '../../app/tables.ts';
import type { Call } from '../../mutations/call.ts';
import {
  EVENT_KEY,
  EVENT_KEYS_END,
  keyInTable,
  numberInEventKey,
  splitName,
  storedKeyOf,
} from '../../queries/tables.ts';
import { partitionOfRoom } from '../../records/partition.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { EVENT_KEY_LENGTH, deletedEventKeyOf, endingOf } from '../log/event-endings.ts';
import { SERVER_AHEAD_MS } from '../log/landmark-watch.ts';
import { isUndoneUpTo } from '../log/undone-states.ts';
import { AwaitsLostWrite, type Refused } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import { RepeatedEvents } from './repeated-events.ts';
import {
  attachedForMs,
  isAfterRestore,
  mayPredateAttachment,
  notedRestoreMs,
} from './restore-signs.ts';
import { shownBy, type WriteAge } from './seen-basis.ts';

/** As many rows as a call may change. */
const NAMED_KEYS_MAX = 1000;
/** A search reads so many keys of a table at a time, beginning with the latest. */
const KEYS_PER_STEP = 10_000;
/** Pages that are online return within 30 seconds. Writes that wait for the waiting one give up after 60 (lost-waits.ts). */
const AWAITED_MS = 40_000;

export const TOLD_KEYS_MAX = 10;

const EVENT_DELETED: Refused = {
  errorName: 'Superseded',
  reason: 'the server has lost this write, and one of its events was deleted since',
};

/** A write that names events. */
export interface Naming {
  readonly services: Services;
  /** The one that stores the write. */
  readonly partition: FollowedPartition;
  readonly room: string;
  readonly write: WriteAge & { readonly call?: Call | undefined };
  /** Gets the number of keys that were read. */
  onSearch(keys: number): void;
}

interface EventTable {
  readonly partition: FollowedPartition;
  /** Its name within its topic. */
  readonly table: string;
}

/** The keys that no event of the room has, each with the stored key of the event that has come back in its place, if any. */
export type UnknownKeys = ReadonlyMap<string, string | undefined>;

export interface RenamedCall extends Call {
  /** The stored keys of the events that its arguments had named by other keys. */
  readonly renamed?: ReadonlySet<string>;
  /** The keys in its arguments whose events have not come back, if a restore has lost them. */
  readonly missing?: readonly string[];
}

/** For a repeated call that has appended these events, by their stored keys. */
export async function whyEventsGone(
  partition: FollowedPartition,
  room: string,
  keys: readonly string[],
): Promise<Refused | undefined> {
  if (keys.length === 0) return undefined;
  const isDeleted = await partition.ask(({ writes }) =>
    keys
      .map(deletedEventKeyOf)
      .some((name) => name && typeof writes.find(room, name, 0) === 'object'),
  );
  return isDeleted ? EVENT_DELETED : undefined;
}

/** The call with the present keys in place of the former ones in its arguments. The mutation then checks its user's rights as always. */
export async function withPresentKeys(naming: Naming, call: Call): Promise<RenamedCall> {
  const named = eventKeysIn(call.value);
  const unknown = await unknownAmong(naming, named);
  if (unknown.size === 0) return call;
  const value = Uint8Array.from(call.value!);
  const renamed = new Set<string>();
  for (const { key, at } of named) {
    const present = unknown.get(key);
    if (present === undefined) continue;
    value.set(utf8Encode(keyInTable(present)), at);
    renamed.add(present);
  }
  return { ...call, value, renamed, missing: missingIn(unknown) };
}

export const missingIn = (unknown: UnknownKeys): string[] =>
  [...unknown.keys()].filter((key) => unknown.get(key) === undefined);

/** Empty if no restore can concern the write. */
export async function unknownAmong(
  naming: Naming,
  named: readonly NamedKey[],
): Promise<UnknownKeys> {
  const { services, partition, room, write } = naming;
  const unknown = new Map<string, string | undefined>();
  const tables = named.length === 0 ? [] : eventTablesOf(naming);
  if (tables.length === 0) return unknown;
  const restoredMs = await notedRestoreMs(partition, write);
  // Unlike other writes, a call nearly always has a time bound.
  const isUndated = write.call !== undefined && shownBy(write).boundMs === undefined;
  const isDoubted = restoredMs !== undefined || isUndated || mayPredateAttachment(partition, write);
  const renamed = await RepeatedEvents.of(services).renamedAmong(named.map(({ key }) => key));
  const examined = named.filter(({ key }) => isDoubted || renamed.has(key));
  if (examined.length === 0) return unknown;
  for (const { key } of examined) unknown.set(key, undefined);
  for (const it of tables) {
    // The event may have been appended through another server just before.
    if (it.partition !== partition && unknown.size > 0) await it.partition.sync();
    await it.partition.ask(({ rows }) => {
      for (const key of unknown.keys())
        if (rows.get(room, storedKeyOf(it.table, key), true)) unknown.delete(key);
    });
  }
  const times = [restoredMs, write.acceptedMs, shownBy(write).boundMs, partition.attachedMs];
  times.push(...renamed.values());
  const sinceMs = Math.min(...times.map((it) => it ?? Infinity)) - SERVER_AHEAD_MS;
  for (const it of tables) await search(naming, it, unknown, sinceMs);
  return unknown;
}

/** Those of all topics that this server follows for the room. */
function eventTablesOf({ services: { app, logs }, room }: Naming): EventTable[] {
  return [...(app.tables?.values() ?? [])].filter(isEventTable).flatMap(({ name }) => {
    const [topic, table] = splitName(name);
    const log = logs.at(topic, partitionOfRoom(room, logs.partitionCountOf(topic)));
    return log === undefined ? [] : { partition: log.partition, table };
  });
}

/** An event comes back behind all events that the restore has left. So the search ends at one from before `sinceMs`. */
async function search(
  { room, onSearch }: Naming,
  { partition, table }: EventTable,
  unknown: Map<string, string | undefined>,
  sinceMs: number,
): Promise<void> {
  let to = storedKeyOf(table, EVENT_KEYS_END);
  while (missingIn(unknown).length > 0) {
    const keys = await partition.ask((store) => keysBefore(store, room, table, to));
    onSearch(keys.length);
    const byEnding = new Map<string, string>();
    for (const key of keys) if (EVENT_KEY.test(keyInTable(key))) byEnding.set(endingOf(key), key);
    for (const key of missingIn(unknown)) unknown.set(key, byEnding.get(endingOf(key)));
    if (keys.length < KEYS_PER_STEP) return;
    to = keys.at(-1)!;
    const oldest = await partition.row(room, to, true);
    if (oldest !== undefined && oldest.timestampMs < sinceMs) return;
  }
}

function keysBefore({ rows }: RoomStore, room: string, table: string, to: string): string[] {
  const range = { from: storedKeyOf(table, ''), to, isBackward: true };
  const keys: string[] = [];
  for (const [key] of rows.keys(room, range, KEYS_PER_STEP))
    if (keys.push(key) === KEYS_PER_STEP) break;
  return keys;
}

/**
 * Takes missing keys that a write stores, and returns them if a restore has probably lost their events. Such an event cannot take its
 * former key from here when it returns: nothing proves that it had that key, so two pages could put an event anywhere in the order.
 */
export async function danglingAmong(
  naming: Naming,
  keys: readonly string[],
): Promise<readonly string[]> {
  const { services, partition, write } = naming;
  const boundMs = write.acceptedMs ?? shownBy(write).boundMs;
  if (keys.length === 0 || (await notedRestoreMs(partition, write)) !== undefined) return keys;
  const renamed = [...(await RepeatedEvents.of(services).renamedAmong(keys)).keys()];
  // The key of a new write is rather one of another room.
  if (boundMs === undefined) return mayPredateAttachment(partition, write) ? keys : renamed;
  // A key begins with the end that the log had when it was made.
  const offset = Math.max(...keys.map(numberInEventKey));
  for (const log of new Set(eventTablesOf(naming).map((it) => it.partition))) {
    if (offset >= log.nextOffset) return keys;
    if (await isUndoneUpTo({ partition: log, proofCount: Infinity, boundMs }, offset)) return keys;
  }
  return renamed;
}

/**
 * Fails with `AwaitsLostWrite` while the authors of lost events are likely to return. Afterwards the write is not refused,
 * because its key may be right: it may belong to another room, or to an event that returns with it.
 */
export async function waitForEvents({ partition, write }: Naming): Promise<void> {
  if (!write.isRepeated || attachedForMs(partition) >= AWAITED_MS) return;
  if (await isAfterRestore(partition, write)) throw new AwaitsLostWrite();
}

const isDigit = (byte = 0): boolean => (byte >= 48 && byte <= 57) || (byte >= 97 && byte <= 122);

export interface NamedKey {
  readonly key: string;
  readonly at: number;
}

/** The words that look like keys of events, whatever the format of the bytes is. */
export function eventKeysIn(bytes: Uint8Array | null): NamedKey[] {
  const found: NamedKey[] = [];
  for (let at = 0, end = 0; bytes && at < bytes.length; at = ++end) {
    while (isDigit(bytes[end])) end++;
    const key = end - at === EVENT_KEY_LENGTH && utf8Decode(bytes.subarray(at, end));
    if (key && key < EVENT_KEYS_END && found.push({ key, at }) === NAMED_KEYS_MAX) break;
  }
  return found;
}
