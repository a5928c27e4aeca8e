/** Keeps the entries of the app's indexes in step with the rows: it builds new indexes, and removes dropped ones. */
import { versionOf, type Versioned } from '@odradek/client/versions';
import { indexKeyOf, jsonOf, partOfKey } from '../../queries/index-key.ts';
import type { Indexed, Selection } from '../../queries/selection.ts';
import { keyInTable, splitName, tableOfKey } from '../../queries/tables.ts';
import type { RoomRecord } from '../../records/room-record.ts';
import { BYTES, integersCodec, jsonCodec, type Codec } from '../table/codecs.ts';
import { endOfNumber, keysUnder, numberKey, textKey } from '../table/keys.ts';
import type { Steps } from '../table/lists.ts';
import { carriedOver, firstVersionOf, hashOfMigrations } from './index-versions.ts';
import {
  FORMAT_VERSION,
  FORMAT_WITH_INDEXES,
  OF_INDEX,
  OF_ROOM,
  SPACES,
  type IndexBuild,
  type Shared,
  type StoredIndex,
} from './layout.ts';
import type { Room } from './rooms.ts';
import { decodeRow } from './row-format.ts';

const ROWS_PER_STEP = 128;
const PRESENT = Uint8Array.of(1);
const TEXT = jsonCodec<string>();

/** Where the row's key begins in the index key. It has no offset, so a change of other fields leaves the entry alone. */
export const ENTRY: Codec<[keyAt: number]> = integersCodec(1);

/** A topic of rows, or a table. */
export type IndexedTable = Indexed & Versioned;

type IndexName = Pick<Selection, 'table' | 'fields'>;

export const prefixOf = (id: number, roomKey = ''): string =>
  SPACES.indexes + numberKey(id) + roomKey;

const isSameIndex = (one: IndexName, other: IndexName): boolean =>
  one.table === other.table &&
  one.fields.length === other.fields.length &&
  one.fields.every((field, at) => field === other.fields[at]);

/** Whether the row has the fields of the index as it is stored. */
const isPlain = (index: StoredIndex, row: RoomRecord): boolean =>
  versionOf(row) >= firstVersionOf(index) && versionOf(row) <= index.version;

const storedJsonOf = (name: string, row: RoomRecord): object | undefined =>
  jsonOf({ name, value: {}, version: versionOf(row) }, row);

export class IndexEntries {
  readonly #shared: Shared;
  /** Those with indexes. */
  readonly #tables = new Map<string, IndexedTable>();

  constructor(shared: Shared) {
    this.#shared = shared;
  }

  /** Compares the stored indexes with the app's, before any record is applied or after `postpone`. */
  declare(tables: readonly IndexedTable[]): void {
    const { header } = this.#shared;
    const [stored, dropped] = [this.#all, header.droppedIndexes ?? []];
    const indexes: StoredIndex[] = [];
    let lastId = Math.max(0, ...dropped, ...stored.map(({ id }) => id));
    for (const described of tables)
      for (const fields of Object.values(described.indexes ?? {})) {
        const name = { table: splitName(described.name)[1], fields };
        if (fields.length === 0 || indexes.some((it) => isSameIndex(it, name))) continue;
        this.#tables.set(name.table, described);
        const { version = 1 } = described;
        const known = stored.find((it) => isSameIndex(it, name));
        const kept = known && carriedOver(known, described, header.end);
        const build = header.end > 0 ? { from: OF_ROOM.rows, end: header.end } : undefined;
        indexes.push(kept ?? { ...name, id: ++lastId, version, build });
      }
    const unused = stored.map(({ id }) => id).filter((id) => !indexes.some((it) => it.id === id));
    // Their entries are not kept current, so an erasure has to wait until they are gone.
    if (unused.length > 0) header.hasGarbage = header.needsErasure = true;
    this.#note(indexes, [...dropped, ...unused]);
  }

  /** Forgets the indexes of an empty store, until `declare` is called again. */
  postpone(): void {
    this.#tables.clear();
    this.#note([], this.#shared.header.droppedIndexes ?? []);
  }

  find(name: IndexName): StoredIndex | undefined {
    return this.#all.find((it) => isSameIndex(it, name));
  }

  get unbuilt(): StoredIndex[] {
    return this.#all.filter(({ build }) => build !== undefined);
  }

  isBuiltFor({ build }: StoredIndex, { id, key }: Room): boolean {
    return !build || id === 0 || id > build.end || build.from >= keysUnder(OF_ROOM.rows + key).to;
  }

  /** Whether the table of this key has an index. */
  covers(storedKey: string): boolean {
    return this.#tables.size > 0 && this.#tables.has(tableOfKey(storedKey));
  }

  /** Takes two versions of a row that `covers` holds for. Neither is a tombstone. */
  change(
    roomKey: string,
    before: RoomRecord | undefined,
    after: RoomRecord | undefined,
    indexes: readonly StoredIndex[] = this.#all,
  ): void {
    const { table } = this.#shared;
    const storedKey = (after ?? before)?.key ?? '';
    const [name, key] = [tableOfKey(storedKey), keyInTable(storedKey)];
    if (key === '') return;
    const described = this.#tables.get(name)!;
    const earlierJson = before && storedJsonOf(name, before);
    const json = after && storedJsonOf(name, after);
    let migrated: object | undefined;
    for (const index of indexes) {
      if (index.table !== name) continue;
      const prefix = prefixOf(index.id, roomKey);
      if (index.build?.start !== undefined)
        table.delete(prefix + OF_INDEX.newer + numberKey((before ?? after)!.offset));
      const earlier =
        before && !isPlain(index, before)
          ? this.#takeNote(index, prefix, before)
          : indexKeyOf(index.fields, key, earlierJson);
      const needsNote = after !== undefined && !isPlain(index, after);
      const now = indexKeyOf(
        index.fields,
        key,
        needsNote ? (migrated ??= jsonOf(described, after)) : json,
      );
      if (needsNote) this.#putNote(index, prefix, after, now);
      if (earlier === now && index.build === undefined) continue;
      if (earlier !== undefined) table.delete(prefix + OF_INDEX.entries + textKey(earlier));
      if (now === undefined) continue;
      const keyAt = now.length - partOfKey(key).length;
      table.put(prefix + OF_INDEX.entries + textKey(now), [keyAt], ENTRY);
    }
  }

  /** Enters the rows that are older than their index, room by room. */
  *build(onStep: () => void): Steps {
    for (; this.unbuilt.length > 0; yield) {
      const first = this.unbuilt[0]!.build!;
      const indexes = this.#all.filter((it) => JSON.stringify(it.build) === JSON.stringify(first));
      const from = this.#buildFrom(first, indexes);
      const build = from === undefined ? undefined : { ...first, from };
      for (const { id } of indexes) this.#update(id, { build });
      onStep();
    }
  }

  /** The rows of the room are gone, so that no build enters them again. */
  *removeRoom(roomKey: string): Steps {
    for (const { id } of this.#all) yield* this.#shared.table.deleteUnder(prefixOf(id, roomKey));
  }

  *removeDropped(): Steps {
    const { table, header } = this.#shared;
    for (const id of header.droppedIndexes ?? []) yield* table.deleteUnder(prefixOf(id));
    this.#note(this.#all, []);
  }

  get #all(): readonly StoredIndex[] {
    return this.#shared.header.indexes ?? [];
  }

  /** Returns where the next step begins. */
  #buildFrom(
    { from, start = 0, end }: IndexBuild,
    indexes: readonly StoredIndex[],
  ): string | undefined {
    const range = { from, to: OF_ROOM.rows + numberKey(end + 1) };
    const { entries, rest } = this.#shared.table.page(range, BYTES, ROWS_PER_STEP);
    for (const [key, bytes] of entries) {
      const { record } = decodeRow(bytes);
      const roomKey = key.slice(1, endOfNumber(key, 1));
      if (record.offset < start) return OF_ROOM.rows + roomKey + numberKey(start);
      if (record.offset >= end) return keysUnder(OF_ROOM.rows + roomKey).to;
      if (this.covers(record.key!)) this.change(roomKey, undefined, record, indexes);
    }
    return rest?.from;
  }

  /** A migration is the app's code. If it gave another result the next time, the entry would stay for good. */
  #putNote(index: StoredIndex, prefix: string, row: RoomRecord, indexKey?: string): void {
    const { table } = this.#shared;
    const at = numberKey(row.offset);
    if (versionOf(row) > index.version) {
      const { newerFrom = Infinity } = this.find(index)!;
      if (row.offset < newerFrom) this.#update(index.id, { newerFrom: row.offset });
      return table.put(prefix + OF_INDEX.newer + at, PRESENT, BYTES);
    }
    if (indexKey) table.put(prefix + OF_INDEX.migrated + at, indexKey, TEXT);
    if (index.migrations === undefined)
      this.#update(index.id, {
        migrations: hashOfMigrations(this.#tables.get(index.table)!, index),
      });
  }

  /** Returns the index key under which the row was entered. */
  #takeNote({ version }: StoredIndex, prefix: string, row: RoomRecord): string | undefined {
    const { table } = this.#shared;
    const isNewer = versionOf(row) > version;
    const key = prefix + (isNewer ? OF_INDEX.newer : OF_INDEX.migrated) + numberKey(row.offset);
    const indexKey = isNewer ? undefined : table.get(key, TEXT);
    table.delete(key);
    return indexKey;
  }

  #update(id: number, changes: Partial<StoredIndex>): void {
    this.#shared.header.indexes = this.#all.map((it) =>
      it.id === id ? { ...it, ...changes } : it,
    );
  }

  #note(indexes: readonly StoredIndex[], dropped: readonly number[]): void {
    const { header } = this.#shared;
    header.indexes = indexes.length > 0 ? indexes : undefined;
    header.droppedIndexes = dropped.length > 0 ? dropped : undefined;
    header.version = indexes.length + dropped.length > 0 ? FORMAT_WITH_INDEXES : FORMAT_VERSION;
  }
}
