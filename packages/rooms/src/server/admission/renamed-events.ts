/**
 * If a restore loses a call whose answer never reached its page, nobody has a proof of the keys of its events (event-key-proofs.ts).
 * The call then makes new keys, while other calls may name the former ones. Both keys have the same *ending*, which comes from the
 * call's writer and sequence number. So whichever call arrives second finds the other's record by it.
 */
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import type { App } from '../../app/rules.ts';
import { tablesOf } from '../../app/tables.ts';
import type { Call } from '../../mutations/call.ts';
import {
  EVENT_KEY,
  EVENT_KEYS_END,
  keyInTable,
  numberInEventKey,
  splitName,
  storedKeyOf,
} from '../../queries/tables.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { restoredMsOf } from '../log/restore-time.ts';
import { EVENT_KEY_LENGTH, deletedEventKeyOf, endingOf } from '../log/event-endings.ts';
import { SERVER_AHEAD_MS } from '../log/landmark-watch.ts';
import { isUndoneUpTo } from '../log/undone-states.ts';
import type { Refused } from '../log/writes/write.ts';
import type { WrittenRow } from './basis.ts';
import { shownBy } from './seen-basis.ts';
import type { SentWrite } from './validate-form.ts';

/** As many rows as a call may change. */
const NAMED_KEYS_MAX = 1000;
/** An event that has come back is looked for among so many of its table's latest. */
const SEARCHED_KEYS_MAX = 10_000;
/** For so long after a noted restore, even a new call may name a lost event. */
const PENDING_MS = 7 * 86_400_000;

/** Twice the longest pause of a page between two attempts to connect. */
const RETURN_MS = 60_000;

const EVENT_DELETED: Refused = {
  errorName: 'Superseded',
  reason: 'the server has lost this write, and one of its events was deleted since',
};

interface CallPlace {
  readonly app: App;
  readonly partition: FollowedPartition;
  readonly room: string;
}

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

/**
 * The call with the present keys in place of the former ones in its arguments. The mutation then checks its user's rights as always.
 * `onSearch` gets the number of keys that were read.
 */
export async function withPresentKeys(
  { app, partition, room }: CallPlace,
  call: Call,
  write: SentWrite,
  onSearch: (keys: number) => void,
): Promise<RenamedCall> {
  const named = eventKeysIn(call.value);
  if (named.length === 0) return call;
  const tables = tablesOf(app, partition.client.topic)
    .filter(({ events }) => events)
    .map(({ name }) => splitName(name)[1]);
  const unknown = await partition.ask(({ rows }) =>
    named.filter(({ key }) => tables.every((it) => !rows.get(room, storedKeyOf(it, key), true))),
  );
  if (tables.length === 0 || unknown.length === 0) return call;
  if (!(await mayPredateRestore(partition, write))) return call;
  const value = Uint8Array.from(call.value!);
  const renamed = new Set<string>();
  const missing = new Set(unknown.map(({ key }) => key));
  for (const table of tables) {
    const present = await partition.ask((store) => latestKeysIn(store, room, table));
    onSearch(present.size);
    for (const { key: former, at } of unknown) {
      const key = present.get(endingOf(former));
      if (key === undefined) continue;
      value.set(utf8Encode(key), at);
      renamed.add(storedKeyOf(table, key));
      missing.delete(former);
    }
  }
  return { ...call, value, renamed, missing: [...missing] };
}

/** It only spares a search, so any doubt counts. */
async function mayPredateRestore(partition: FollowedPartition, write: SentWrite): Promise<boolean> {
  const boundMs = shownBy(write).boundMs ?? -Infinity;
  if (write.acceptedMs !== undefined || boundMs < partition.attachedMs + SERVER_AHEAD_MS)
    return true;
  const nowMs = partition.client.cluster.host.clock.wallTimeMs();
  return nowMs - (await restoredMsOf(partition)) <= PENDING_MS;
}

/**
 * The missing keys that a call stores although a restore has probably lost their events. Such an event cannot take its former key
 * from here when it returns: nothing proves that it had that key, so two pages could put an event anywhere in the order.
 */
export async function danglingKeysIn(
  partition: FollowedPartition,
  { missing = [] }: RenamedCall,
  write: SentWrite,
  rows: readonly Pick<WrittenRow, 'key' | 'value'>[],
): Promise<string[]> {
  if (missing.length === 0) return [];
  const boundMs = write.acceptedMs ?? shownBy(write).boundMs;
  const attachedForMs = partition.client.cluster.host.clock.wallTimeMs() - partition.attachedMs;
  // The key of a new call is rather one of another room or topic.
  if (boundMs === undefined && !write.isRepeated && attachedForMs > RETURN_MS) return [];
  const stored = rows.flatMap(({ key, value }) =>
    value === null ? [] : [...eventKeysIn(utf8Encode(key)), ...eventKeysIn(value)],
  );
  const storedKeys = new Set(stored.map(({ key }) => key));
  const keys = missing.filter((key) => storedKeys.has(key));
  // A key begins with the end that the log had when it was made.
  const offset = Math.max(...keys.map(numberInEventKey));
  if (keys.length === 0 || boundMs === undefined || offset >= partition.nextOffset) return keys;
  return (await isUndoneUpTo({ partition, proofCount: Infinity, boundMs }, offset)) ? keys : [];
}

/** By their endings. */
function latestKeysIn({ rows }: RoomStore, room: string, table: string): Map<string, string> {
  const range = {
    from: storedKeyOf(table, ''),
    to: storedKeyOf(table, EVENT_KEYS_END),
    isBackward: true,
  };
  const keys = new Map<string, string>();
  let searched = 0;
  for (const [storedKey] of rows.keys(room, range, SEARCHED_KEYS_MAX)) {
    const key = keyInTable(storedKey);
    if (EVENT_KEY.test(key)) keys.set(endingOf(key), key);
    if (++searched === SEARCHED_KEYS_MAX) break;
  }
  return keys;
}

const isDigit = (byte = 0): boolean => (byte >= 48 && byte <= 57) || (byte >= 97 && byte <= 122);

/** The words of the arguments that look like keys of events, whatever their format is. */
function eventKeysIn(bytes: Uint8Array | null): { readonly key: string; readonly at: number }[] {
  const found = [];
  for (let at = 0, end = 0; bytes && at < bytes.length; at = ++end) {
    while (isDigit(bytes[end])) end++;
    const key = end - at === EVENT_KEY_LENGTH && utf8Decode(bytes.subarray(at, end));
    if (key && key < EVENT_KEYS_END && found.push({ key, at }) === NAMED_KEYS_MAX) break;
  }
  return found;
}
