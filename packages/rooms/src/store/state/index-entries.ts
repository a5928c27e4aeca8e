/** Keeps the entries of the app's indexes in step with the rows: it builds new indexes, and removes dropped ones. */
import { versionOf, type Versioned } from '@odradek/client/versions';
import { indexKeyOf, jsonOf, partOfKey } from '../../queries/index-key.ts';
import type { Indexed, Selection } from '../../queries/selection.ts';
import { keyInTable, splitName, tableOfKey } from '../../queries/tables.ts';
import { hashOfText } from '../../records/digest.ts';
import type { RoomRecord } from '../../records/room-record.ts';
import { BYTES, integersCodec, jsonCodec, type Codec } from '../table/codecs.ts';
import { endOfNumber, keysUnder, numberKey, textKey } from '../table/keys.ts';
import type { Steps } from '../table/lists.ts';
import {
  FORMAT_VERSION,
  FORMAT_WITH_INDEXES,
  OF_INDEX,
  OF_ROOM,
  SPACES,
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

const hashOfMigrations = ({ migrate = {} }: Versioned): number =>
  hashOfText(
    JSON.stringify(migrate, (_, it: unknown) => (typeof it === 'object' ? it : String(it))),
  );

export class IndexEntries {
  readonly #shared: Shared;
  /** Those with indexes. */
  readonly #tables = new Map<string, IndexedTable>();

  constructor(shared: Shared) {
    this.#shared = shared;
  }

  /** Compares the stored indexes with the app's, before any record is applied. */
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
        const fits = (it: StoredIndex): boolean =>
          isSameIndex(it, name) &&
          it.version === version &&
          (it.migrations === undefined || it.migrations === hashOfMigrations(described));
        const build = header.end > 0 ? { from: OF_ROOM.rows, end: header.end } : undefined;
        indexes.push(stored.find(fits) ?? { ...name, id: ++lastId, version, build });
      }
    const unused = stored.filter((it) => !indexes.includes(it)).map(({ id }) => id);
    // Their entries are not kept current, so an erasure has to wait until they are gone.
    if (unused.length > 0) header.hasGarbage = header.needsErasure = true;
    this.#note(indexes, [...dropped, ...unused]);
  }

  find(name: IndexName): StoredIndex | undefined {
    return this.#all.find((it) => isSameIndex(it, name));
  }

  get needsBuild(): boolean {
    return this.#all.some(({ build }) => build !== undefined);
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
    const isCurrent = (row: RoomRecord): boolean => versionOf(row) === (described.version ?? 1);
    const earlierJson = before && isCurrent(before) ? jsonOf(described, before) : undefined;
    const json = after && jsonOf(described, after);
    for (const index of indexes) {
      if (index.table !== name) continue;
      const prefix = prefixOf(index.id, roomKey);
      const earlier =
        before && !isCurrent(before)
          ? this.#takeNote(index, prefix, before)
          : indexKeyOf(index.fields, key, earlierJson);
      const now = indexKeyOf(index.fields, key, json);
      if (after && !isCurrent(after)) this.#putNote(index, prefix, after, now);
      if (earlier === now && index.build === undefined) continue;
      if (earlier !== undefined) table.delete(prefix + OF_INDEX.entries + textKey(earlier));
      if (now === undefined) continue;
      const keyAt = now.length - partOfKey(key).length;
      table.put(prefix + OF_INDEX.entries + textKey(now), [keyAt], ENTRY);
    }
  }

  /** Enters the rows that are older than their index, room by room. */
  *build(onStep: () => void): Steps {
    for (; this.needsBuild; yield) {
      const { from, end } = this.#all.find((it) => it.build)!.build!;
      const indexes = this.#all.filter(({ build }) => build?.from === from && build.end === end);
      const next = this.#buildFrom(from, end, indexes);
      const build = next === undefined ? undefined : { from: next, end };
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
  #buildFrom(from: string, end: number, indexes: readonly StoredIndex[]): string | undefined {
    const range = { from, to: OF_ROOM.rows + numberKey(end + 1) };
    const { entries, rest } = this.#shared.table.page(range, BYTES, ROWS_PER_STEP);
    for (const [key, bytes] of entries) {
      const { record } = decodeRow(bytes);
      const roomKey = key.slice(1, endOfNumber(key, 1));
      if (record.offset >= end) return keysUnder(OF_ROOM.rows + roomKey).to;
      if (this.covers(record.key!)) this.change(roomKey, undefined, record, indexes);
    }
    return rest?.from;
  }

  /** A migration is the app's code. If it gave another result the next time, the entry would stay for good. */
  #putNote(index: StoredIndex, prefix: string, row: RoomRecord, indexKey?: string): void {
    const { table } = this.#shared;
    const at = numberKey(row.offset);
    if (versionOf(row) > index.version)
      return table.put(prefix + OF_INDEX.newer + at, PRESENT, BYTES);
    if (indexKey) table.put(prefix + OF_INDEX.migrated + at, indexKey, TEXT, indexKey.length);
    if (index.migrations === undefined)
      this.#update(index.id, { migrations: hashOfMigrations(this.#tables.get(index.table)!) });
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
