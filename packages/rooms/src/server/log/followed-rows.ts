/**
 * Keeps writers away from rows that follow a table of a database. The database would not learn of such a write, so the room
 * would differ from the table from then on.
 *
 * The record of such a row names its database, or else a list does (adopted-rows.ts). That alone does not protect it,
 * because rooms keep their rows when an app stops using the database. So a bridge tells the servers which database the log
 * follows (followed-databases.ts).
 */
import type { Clock } from '@odradek/ports';
import { crc32cJs } from '@odradek/protocol';
import { utf8Encode } from '@odradek/protocol/core';
import type { Adoption } from './adopted-rows.ts';
import type { LogRecord } from './log-record.ts';
import type { Refused } from './writes/write.ts';

/** What a bridge knows of its database. Until it has reached it, the rows of all databases are protected. */
export interface FollowedDatabase {
  readonly source: 'unknown' | 'uninstalled' | { readonly id: string };
  readonly copies?: DatabaseCopies;
}

/** What a database keeps for its bridges. Both methods resolve with what stays there, and reject within a limited time. */
export interface DatabaseCopies {
  awaitRelay(erased: ErasedInDatabase, clock: Clock): Promise<readonly LeftInDatabase[]>;
  erase(erased: ErasedInDatabase, clock: Clock): Promise<readonly LeftInDatabase[]>;
}

export type ErasedInDatabase =
  | {
      readonly author: string;
      readonly except: readonly string[];
      readonly topicsOfRows: readonly string[];
    }
  /** Only `awaitRelay` gets a topic. */
  | { readonly room: string; readonly topic?: string };

export interface LeftInDatabase {
  readonly records: number;
  readonly until: string;
}

export const FOLLOWS_TABLE: Refused = {
  errorName: 'NotAllowed',
  reason: 'this row follows a table of a database: change it there, as with db.mutation',
};

/** How the record of a table's row names its database. */
export const tagOfSource = (id: string): string => (crc32cJs(utf8Encode(id)) >>> 0).toString(36);

export type FollowedSources = readonly FollowedDatabase['source'][];

export function isFollowed(
  sources: FollowedSources,
  row: LogRecord,
  adoptions: readonly Adoption[] = [],
): boolean {
  const follows = (tag: string): boolean =>
    sources.some((source) =>
      typeof source === 'string' ? source === 'unknown' : tagOfSource(source.id) === tag,
    );
  if (row.group?.table !== undefined && follows(row.group.table)) return true;
  return adoptions.some(
    ([offset, tag, untilMs]) => offset === row.offset && row.timestampMs <= untilMs && follows(tag),
  );
}
