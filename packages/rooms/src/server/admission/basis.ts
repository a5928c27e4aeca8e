/**
 * The *basis* of a write is the versions of rows on which it depends who sees the result: the row that it replaces, the rows
 * that its mutation reads, and the ancestors of the rows that it writes.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { versionOf, type Valued } from '@odradek/client/versions';
import { utf8Encode } from '@odradek/protocol/utf8';
import { ancestryOf, childTablesOf } from '../../app/ancestry.ts';
import { tableOfRecord } from '../../app/tables.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import { isResendable, tagOf, versionNameOf, type RowVersion } from '../log/row-versions.ts';
import { knownRowOf } from './known-row.ts';
import type { Place } from './orphans.ts';
import { parentKeyOf } from './parent-rows.ts';

export const DIGEST_BYTES = 8;

/** A row as a write leaves it, with its stored key. */
export type WrittenRow = Valued & { readonly key: string };

export interface ListedVersion extends RowVersion {
  readonly isAncestor: boolean;
  readonly isResendable: boolean;
}

export interface Basis {
  /** A digest of the written rows. */
  readonly written: string;
  /** A digest of all versions. */
  readonly versions: string;
  /** The latest versions, newest first. A restore cannot lose an earlier one without them. */
  readonly listed: readonly ListedVersion[];
  readonly hasMore: boolean;
  /** False for a call that has touched no row with a view or with children. */
  readonly isGuarded: boolean;
  /** Set if a row that it writes may have taken the key of a deleted one (taken-keys.ts). */
  readonly takesKey?: true;
}

/** 'awaited': a page may still bring what is missing. */
export type Presence = 'present' | 'awaited' | 'lost';

/** What one decision about a write has touched. */
export interface Touched {
  readonly written: readonly WrittenRow[];
  /** With the ancestors. */
  readonly rows: readonly LogRecord[];
  readonly ancestors: ReadonlySet<string>;
  readonly isGuarded: boolean;
}

export async function touchedBy(
  place: Place,
  partition: FollowedPartition,
  written: readonly WrittenRow[],
  read: readonly LogRecord[],
): Promise<Touched> {
  const { services, room, topic } = place;
  const { app } = services;
  const views = app.rulesOf(room)?.view;
  const rows = new Map(read.map((row) => [row.key!, row]));
  const ancestors = new Set<string>();

  function parentOf(row: WrittenRow | LogRecord): string | undefined {
    const table = row.value === null ? undefined : tableOfRecord(app, topic, row.key);
    const link = table && ancestryOf(app, views, table.name)?.[0]!.link;
    try {
      return link && parentKeyOf(link, knownRowOf(table, row).output);
    } catch {
      // A row that cannot be read is hidden, whatever is above it.
      return undefined;
    }
  }

  for (const row of written)
    for (let key = parentOf(row); key !== undefined && !ancestors.has(key);) {
      ancestors.add(key);
      const parent = rows.get(key) ?? (await partition.row(room, key));
      if (parent !== undefined) rows.set(key, parent);
      key = parent && parentOf(parent);
    }
  const isGuarded = [...written, ...read].some(({ key }) => isGuardedRow(place, key!));
  return { written, rows: [...rows.values()], ancestors, isGuarded };
}

/** Whether a view reads the row: its own, or that of a child. */
export function isGuardedRow({ services: { app }, room, topic }: Place, key: string): boolean {
  const views = app.rulesOf(room)?.view;
  const name = tableOfRecord(app, topic, key)?.name;
  return name !== undefined && (!!views?.has(name) || childTablesOf(app, views, name).length > 0);
}

export function basisOf(
  { written, rows, ancestors, isGuarded }: Touched,
  listedMax: number,
): Basis {
  const latest = [...rows].sort((one, other) => other.offset - one.offset).slice(0, listedMax);
  return {
    written: digestOf(
      written.flatMap((row) => [
        utf8Encode(JSON.stringify([row.key, versionOf(row), row.value?.length])),
        ...(row.value ? [row.value] : []),
      ]),
    ),
    versions: digestOfVersions(rows),
    listed: latest.map((row) => ({
      offset: row.offset,
      tag: tagOf(row),
      isAncestor: ancestors.has(row.key!),
      isResendable: isResendable(row),
    })),
    hasMore: rows.length > listedMax,
    isGuarded,
  };
}

export const digestOfVersions = (rows: readonly LogRecord[]): string =>
  digestOf([utf8Encode(rows.map(versionNameOf).sort().join())]);

function digestOf(parts: readonly Uint8Array[]): string {
  const hash = sha256.create();
  for (const part of parts) hash.update(part);
  return bytesToHex(hash.digest().subarray(0, DIGEST_BYTES));
}
