/**
 * Where the state topic has the versions of rows that handlers with `previous` were given. Each version is a row of its
 * own, in the name of its author, so that an erasure finds it. No page can name these rooms.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { VERSION_HEADER } from '@odradek/client/versions';
import { utf8Encode } from '@odradek/protocol/utf8';
import { headerText } from '../../records/changes.ts';
import type { FollowedPartition } from './followed-partition.ts';
import { textHeader, type LogRecord } from './log-record.ts';
import type { Accepted } from './writes/write.ts';

/** `TOPIC/ID/ROOM` follows. `TOPIC/ID` is called a shelf: it has what one handler was given in one partition. */
const GIVEN_ROOM = '\u0000given/';
const ORIGIN_HEADER = 'odradek.given';
const DIGEST_BYTES = 16;
/** A row has several versions only while calls for it fail. The last place stands for all that have found none. */
const PLACES = 8;

/** In a tombstone that the servers have written again, for a handler that may have missed the first. */
export const REPEATED_HEADER = 'odradek.repeated';

/** The record of which a given version is a copy. */
export interface Origin {
  readonly key: string;
  readonly topicId: string;
  readonly offset: number;
  /** Left out where the entry stands for several versions. */
  readonly timestampMs?: number | undefined;
  /** The handler had no version of the row before. */
  readonly isFirst?: true | undefined;
  /** The entry has no content. */
  readonly isLost?: true | undefined;
}

export const givenRoomOf = (shelf: string, room: string): string => `${GIVEN_ROOM}${shelf}/${room}`;

export const isGivenRoom = (name: string): boolean => name.startsWith(GIVEN_ROOM);

export const topicOfShelf = (shelf: string): string => shelf.split('/')[0]!;

/** They are digests, because their tombstones outlive the deletion of the room. */
export function placesOf(key: string): string[] {
  const digest = bytesToHex(sha256(utf8Encode(key)).subarray(0, DIGEST_BYTES));
  return Array.from({ length: PLACES }, (_, place) => `${digest}/${place}`);
}

export const originOf = (entry: LogRecord): Origin =>
  JSON.parse(headerText(entry, ORIGIN_HEADER)!) as Origin;

export const entryOf = (origin: Origin, { value, headers }: LogRecord): Accepted => ({
  value,
  headers: [
    ...headers.filter(({ key }) => key === VERSION_HEADER),
    textHeader(ORIGIN_HEADER, JSON.stringify(origin)),
  ],
});

export const lostEntryOf = (origin: Origin): Accepted => ({
  value: utf8Encode('-'),
  headers: [textHeader(ORIGIN_HEADER, JSON.stringify({ ...origin, isLost: true }))],
});

/** Also those that no handler uses any more. */
export function shelvesIn(state: FollowedPartition): Promise<string[]> {
  return state.ask(({ rooms }) => {
    const shelves: string[] = [];
    for (let after = GIVEN_ROOM; ;) {
      const [name = ''] = rooms.names(after);
      if (!isGivenRoom(name)) return shelves;
      const shelf = name.slice(GIVEN_ROOM.length).split('/', 2).join('/');
      shelves.push(shelf);
      // All ids have one length, and this character follows the slash.
      after = `${GIVEN_ROOM}${shelf}0`;
    }
  });
}

/** The names of the app's rooms that have entries on the shelf, or had some. */
export async function* roomsOn(state: FollowedPartition, shelf: string): AsyncGenerator<string> {
  const prefix = givenRoomOf(shelf, '');
  for (let after = prefix; ;) {
    after = await state.ask(({ rooms }) => {
      const [name = ''] = rooms.names(after);
      return name;
    });
    if (!after.startsWith(prefix)) return;
    yield after.slice(prefix.length);
  }
}
