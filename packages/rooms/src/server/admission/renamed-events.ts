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
  splitName,
  storedKeyOf,
} from '../../queries/tables.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { restoredMsOf } from '../log/restore-time.ts';
import { EVENT_KEY_LENGTH, deletedEventKeyOf, endingOf } from '../log/event-endings.ts';
import type { Refused } from '../log/writes/write.ts';

/** As many rows as a call may change. */
const NAMED_KEYS_MAX = 1000;
/** An event that has come back is looked for among so many of its table's latest. */
const SEARCHED_KEYS_MAX = 10_000;
/** For so long after a restore, a pending call may name a lost event. */
const PENDING_MS = 7 * 86_400_000;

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
  isLost: boolean,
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
  const nowMs = partition.client.cluster.host.clock.wallTimeMs();
  if (!isLost && nowMs - (await restoredMsOf(partition)) > PENDING_MS) return call;
  const value = Uint8Array.from(call.value!);
  const renamed = new Set<string>();
  for (const table of tables) {
    const present = await partition.ask((store) => latestKeysIn(store, room, table));
    onSearch(present.size);
    for (const { key: former, at } of unknown) {
      const key = present.get(endingOf(former));
      if (key === undefined) continue;
      value.set(utf8Encode(key), at);
      renamed.add(storedKeyOf(table, key));
    }
  }
  return { ...call, value, renamed };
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
