/** Keeps the entries of the app's indexes in step with the rows: it builds new indexes, and removes dropped ones. */
import { versionOf } from '@odradek/client/versions';
import { isCut } from '../../queries/cut-keys.ts';
import { SHORT_LENGTH_MAX, eachKeyIn, indexKeyOf } from '../../queries/index-key.ts';
import { jsonOf, partOfKey } from '../../queries/index-key.ts';
import { indexKeyOfRow, outputOf } from '../../queries/row-keys.ts';
import { isWords } from '../../queries/search/hook.ts';
import { termsOf } from '../../queries/search/terms.ts';
import { installSearch } from '../../queries/search/words.ts';
import type { Selection } from '../../queries/selection.ts';
import { keyInTable, splitName, tableOfKey } from '../../queries/tables.ts';
import type { RoomRecord } from '../../records/room-record.ts';
import { BYTES, jsonCodec } from '../table/codecs.ts';
import { endOfNumber, keyAfter, keysUnder, numberKey, textKey } from '../table/keys.ts';
import type { Steps } from '../table/lists.ts';
import { BlockWriter, encodeTerms } from '../terms/block-writer.ts';
import { ANY_TERM } from '../terms/block.ts';
import { EntryChanges } from './entry-changes.ts';
import {
  carriedOver,
  dependsOnFunctions,
  fieldsOf,
  firstVersionOf,
  hashOfDefaults,
  hashOfMigrations,
  hideableOf,
  itemsMaxOf,
  schemeOf,
  type IndexedTable,
} from './index-versions.ts';
import {
  FORMAT_VERSION,
  FORMAT_WITH_INDEXES,
  FORMAT_WITH_LONG_TEXTS,
  FORMAT_WITH_SCHEMES,
  OF_INDEX,
  OF_ROOM,
  REMAINS_OF_INDEX,
  SPACES,
  type IndexBuild,
  type Shared,
  type StoredIndex,
} from './layout.ts';
import { LongEntries, wholeEntriesOf } from './long-entries.ts';
import type { Room } from './rooms.ts';
import { ENTRY, areSameKeys, entriesOf, hasAnyItem, isChangedBySchema } from './row-entries.ts';
import type { Entry, KeyPair, RowKeys } from './row-entries.ts';
import { decodeRow } from './row-format.ts';

const ROWS_PER_STEP = 128;
/** A step of a build ends with the row by which its entries have so many bytes. */
const BUILT_BYTES_PER_STEP = 256 * 1024;
const PRESENT = Uint8Array.of(1);
/** One text stands for both of the `RowKeys`. */
const NOTE = jsonCodec<string | RowKeys>();

export type { IndexedTable };

const NO_KEYS: RowKeys = {};

const hasLongText = (cutKeys = ''): boolean =>
  cutKeys.length > SHORT_LENGTH_MAX && eachKeyIn(cutKeys).some((it) => isCut(it));

const termsIn = ({ fields }: IndexName, json: object | undefined): string[] | undefined =>
  json && isWords(fields[0]) ? [...(termsOf(fields[0]!, json) ?? [ANY_TERM])] : undefined;

/** What the app's description says about an index. */
export interface IndexTraits {
  /** Whether the two `RowKeys` can differ. */
  readonly isConverted: boolean;
  /** The positions of the fields for which it has hidden places. */
  readonly hideable: readonly number[];
  /** As in `ListOptions`. */
  readonly itemsMax: number;
  /** The entries of the rows below this offset may have been made by functions that have changed since (index-checks.ts). */
  readonly uncheckedBefore: number;
}

export type IndexName = Pick<Selection, 'table' | 'fields'>;

export const prefixOf = (id: number, roomKey = ''): string =>
  SPACES.indexes + numberKey(id) + roomKey;

/** The blocks of the terms of a space lie behind this. `ofRoom` is the prefix of the index and the room. */
export const prefixOfBlocks = (ofRoom: string, space: string): string =>
  ofRoom + OF_INDEX.blocks + space;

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
  readonly changes: EntryChanges = new EntryChanges();
  readonly long: LongEntries;
  readonly #shared: Shared;
  /** Those with indexes. */
  readonly #tables = new Map<string, IndexedTable>();
  /** By the id of the index. */
  readonly #traits = new Map<number, IndexTraits>();
  readonly #blocks: BlockWriter;

  constructor(shared: Shared) {
    const { table, header } = shared;
    this.#shared = shared;
    this.long = new LongEntries(table, header);
    this.#blocks = new BlockWriter(table, () => {
      header.lastBlockId = (header.lastBlockId ?? 0) + 1;
      return header.lastBlockId;
    });
  }

  /** Compares the stored indexes with the app's, before any record is applied or after `postpone`. */
  declare(tables: readonly IndexedTable[], isStale?: (index: IndexName) => boolean): void {
    const { header } = this.#shared;
    const [stored, dropped] = [this.#all, header.droppedIndexes ?? []];
    const indexes: StoredIndex[] = [];
    let lastId = Math.max(0, ...dropped, ...stored.map(({ id }) => id));
    for (const described of tables)
      for (const fields of Object.values(described.indexes ?? {})) {
        const name = { table: splitName(described.name)[1], fields };
        if (fields.length === 0 || indexes.some((it) => isSameIndex(it, name))) continue;
        this.#tables.set(name.table, described);
        if (isWords(fields[0])) installSearch();
        const { version = 1 } = described;
        const known = stored.find((it) => isSameIndex(it, name));
        const kept = !isStale?.(name) && known && carriedOver(known, described, header.end);
        const build = header.end > 0 ? { from: OF_ROOM.rows, end: header.end } : undefined;
        const index = kept || {
          ...name,
          id: ++lastId,
          version,
          scheme: schemeOf(described, fields),
          build,
        };
        indexes.push(index);
        this.#traits.set(index.id, {
          isConverted: fieldsOf(described, fields).some(({ isConverted }) => isConverted),
          hideable: hideableOf(described, fields),
          itemsMax: itemsMaxOf(described, fields),
          uncheckedBefore: kept && dependsOnFunctions(kept, described) ? header.end : 0,
        });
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

  traitsOf({ id }: StoredIndex): IndexTraits {
    return this.#traits.get(id)!;
  }

  /** The indexes whose entries depend on a schema. */
  get converted(): StoredIndex[] {
    return this.#all.filter((index) => this.traitsOf(index).isConverted);
  }

  /** Whether migrations and schema still give the index keys under which a row was entered. `entered` is the end of one of its output. */
  isCurrent(index: StoredIndex, roomKey: string, row: RoomRecord, entered?: string): boolean {
    const key = keyInTable(row.key!);
    if (key === '' || tableOfKey(row.key) !== index.table) return true;
    const described = this.#tables.get(index.table)!;
    const json = isPlain(index, row) ? storedJsonOf(index.table, row) : jsonOf(described, row);
    const now = this.#keysOf(index, key, json);
    if (entered !== undefined)
      return eachKeyIn((now.whole ?? now).output).some((it) => it.endsWith(entered));
    const earlier = this.#enteredKeys(index, prefixOf(index.id, roomKey), row, json);
    const { terms } = earlier;
    const hasSameTerms = terms === undefined || `${terms}` === `${termsIn(index, json)}`;
    return areSameKeys(earlier, now) && hasSameTerms;
  }

  /** For a row that has one entry for its whole list: whether it has an item that the prefixes name. */
  hasNamedItem(selection: Omit<Selection, 'limit'>, row: RoomRecord): boolean {
    const { table, fields, indexing, prefixes } = selection;
    const order = { fields, indexing, prefixes };
    return indexKeyOfRow(this.#tables.get(table)!, order, keyInTable(row.key!), row) !== undefined;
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
      const earlier = before
        ? this.#enteredKeys(index, prefix, before, earlierJson, true)
        : NO_KEYS;
      const isMigrated = after !== undefined && !isPlain(index, after);
      const present = isMigrated ? (migrated ??= jsonOf(described, after)) : json;
      if (isMigrated && present === undefined && versionOf(after) < index.version)
        this.#shared.indexWarnings.onUnmigratedRow(described.name, key, after.offset);
      const now = this.#keysOf(index, key, present);
      const terms = termsIn(index, present);
      if (isMigrated) this.#putNote(index, prefix, after, { ...now, terms });
      else if (isChangedBySchema(now)) this.#putNote(index, prefix, after!, now);
      if (index.defaults === undefined && present && this.#usesDefaults(index, present, now))
        this.#update(index.id, { defaults: hashOfDefaults(described, index.fields) });
      const isSame = areSameKeys(earlier, now) && areSameKeys(earlier.whole, now.whole);
      const keepsEntries = isSame && index.build === undefined;
      const { hideable } = this.traitsOf(index);
      const hasOtherTerms = (): boolean =>
        `${earlier.terms ?? termsIn(index, earlierJson)}` !== `${terms}`;
      if (isWords(index.fields[0]) && (!keepsEntries || hasOtherTerms())) {
        this.#setTerms(index, prefix, key, entriesOf(earlier, hideable), undefined);
        const entries = entriesOf(now, hideable);
        const bytes = terms && encodeTerms(terms, entries.length);
        if (bytes !== undefined) this.#setTerms(index, prefix, key, entries, bytes);
      }
      if (!keepsEntries) this.#replaceEntries(index, prefix, key, earlier, now);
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
    this.#blocks.forget();
  }

  /** Whether the keys and terms of removed entries can stay in the table until `removeRemains`. */
  get leavesRemains(): boolean {
    return this.#all.some(({ fields }) => isWords(fields[0]));
  }

  /** No room is removed in part. */
  *removeRemains(): Steps {
    for (const { id, fields } of this.#all)
      if (isWords(fields[0])) yield* this.#blocks.removeRemains(prefixOf(id, REMAINS_OF_INDEX));
  }

  *removeDropped(): Steps {
    const { table, header } = this.#shared;
    for (const id of header.droppedIndexes ?? []) yield* table.deleteUnder(prefixOf(id));
    this.#note(this.#all, []);
  }

  get #all(): readonly StoredIndex[] {
    return this.#shared.header.indexes ?? [];
  }

  #replaceEntries(
    index: StoredIndex,
    ofRoom: string,
    key: string,
    earlier: RowKeys,
    now: RowKeys,
  ): void {
    const { table, header } = this.#shared;
    const { id, fields, hasAnyItems, hasLongTexts } = index;
    const { hideable } = this.traitsOf(index);
    const { stored, output } = now.whole ?? now;
    if (!hasAnyItems && (hasAnyItem(fields, stored) || hasAnyItem(fields, output)))
      this.#update(id, { hasAnyItems: true });
    if (!hasLongTexts && now.whole) {
      this.#update(id, { hasLongTexts: true });
      header.version = FORMAT_WITH_LONG_TEXTS;
    }
    const keyLength = partOfKey(key).length;
    for (const [space, indexKey] of entriesOf(earlier, hideable)) {
      table.delete(ofRoom + space + textKey(indexKey));
      this.changes.note(ofRoom, indexKey);
    }
    for (const entry of wholeEntriesOf(earlier, hideable)) {
      this.long.delete(ofRoom, entry);
      this.changes.note(ofRoom, entry[1]);
    }
    for (const entry of entriesOf(now, hideable)) {
      const [space, indexKey] = entry;
      const keyAt = indexKey.length - keyLength;
      const hasWholeKey = now.whole && this.long.getsWholeKey(ofRoom, entry);
      table.put(ofRoom + space + textKey(indexKey), hasWholeKey ? [keyAt, 1] : [keyAt], ENTRY);
      this.changes.note(ofRoom, indexKey);
    }
    for (const entry of wholeEntriesOf(now, hideable)) {
      this.long.put(ofRoom, entry, entry[1].length - keyLength);
      this.changes.note(ofRoom, entry[1]);
    }
  }

  /** Without `terms` it removes the entries from their blocks. */
  #setTerms(
    { id }: StoredIndex,
    ofRoom: string,
    key: string,
    entries: readonly Entry[],
    terms: Uint8Array | undefined,
  ): void {
    const remains = prefixOf(id, REMAINS_OF_INDEX);
    for (const [space, indexKey] of entries) {
      const keyAt = indexKey.length - partOfKey(key).length;
      const entry = terms === undefined ? undefined : { keyAt, terms };
      this.#blocks.set(
        { prefix: prefixOfBlocks(ofRoom, space), remains },
        textKey(indexKey),
        entry,
      );
    }
  }

  /** Returns where the next step begins. */
  #buildFrom(
    { from, start = 0, end }: IndexBuild,
    indexes: readonly StoredIndex[],
  ): string | undefined {
    const range = { from, to: OF_ROOM.rows + numberKey(end + 1) };
    const { table } = this.#shared;
    const { entries, rest } = table.page(range, BYTES, ROWS_PER_STEP);
    const bytesMax = table.bufferedBytes + BUILT_BYTES_PER_STEP;
    for (const [key, bytes] of entries) {
      const { record } = decodeRow(bytes);
      const roomKey = key.slice(1, endOfNumber(key, 1));
      if (record.offset < start) return OF_ROOM.rows + roomKey + numberKey(start);
      if (record.offset >= end) return keysUnder(OF_ROOM.rows + roomKey).to;
      if (this.covers(record.key!)) this.change(roomKey, undefined, record, indexes);
      if (table.bufferedBytes >= bytesMax) return keyAfter(key);
    }
    return rest?.from;
  }

  #keysOf(index: StoredIndex, key: string, json: object | undefined): RowKeys {
    const { table, fields } = index;
    const isConverted = json && this.traitsOf(index).isConverted;
    const output = isConverted ? outputOf(this.#tables.get(table)!, fields, json) : json;
    return this.#keysOfValues(index, key, json, output);
  }

  #keysOfValues(
    index: StoredIndex,
    key: string,
    json: object | undefined,
    values: object | undefined,
  ): RowKeys {
    const { itemsMax } = this.traitsOf(index);
    const pairOf = (cuts: boolean): KeyPair => {
      const options = { itemsMax, cuts };
      const stored = indexKeyOf(index.fields, key, json, options);
      const output = values === json ? stored : indexKeyOf(index.fields, key, values, options);
      return { stored, output };
    };
    const cut = pairOf(true);
    return hasLongText(cut.stored) || hasLongText(cut.output)
      ? { ...cut, whole: pairOf(false) }
      : cut;
  }

  /** A row that lacks a field depends on its default also while that is `undefined`, and so changes no key. */
  #usesDefaults(index: StoredIndex, json: object, { stored, output }: RowKeys): boolean {
    if (!this.traitsOf(index).isConverted) return false;
    const fields = fieldsOf(this.#tables.get(index.table)!, index.fields);
    return stored !== output || fields.some((it) => it.isConverted && !(it.name in json));
  }

  /** Migrations and schemas are the app's code. If they gave another result the next time, an entry would stay for good. */
  #putNote(index: StoredIndex, prefix: string, row: RoomRecord, keys: RowKeys): void {
    const { table } = this.#shared;
    const described = this.#tables.get(index.table)!;
    const at = numberKey(row.offset);
    if (versionOf(row) > index.version) {
      const { newerFrom = Infinity } = this.find(index)!;
      if (row.offset < newerFrom) this.#update(index.id, { newerFrom: row.offset });
      return table.put(prefix + OF_INDEX.newer + at, PRESENT, BYTES);
    }
    const note = keys.stored === keys.output && !keys.terms && !keys.whole ? keys.stored : keys;
    if (note !== undefined) table.put(prefix + OF_INDEX.notes + at, note, NOTE);
    if (!isPlain(index, row) && index.migrations === undefined)
      this.#update(index.id, { migrations: hashOfMigrations(described, index) });
  }

  /** The keys under which a row was entered. It runs none of the app's code. `json` is the stored one. */
  #enteredKeys(
    index: StoredIndex,
    prefix: string,
    row: RoomRecord,
    json: object | undefined,
    deletesNote = false,
  ): RowKeys {
    const { table } = this.#shared;
    const isAsStored = isPlain(index, row);
    if (!isAsStored || this.traitsOf(index).isConverted) {
      const isNewer = versionOf(row) > index.version;
      const key = prefix + (isNewer ? OF_INDEX.newer : OF_INDEX.notes) + numberKey(row.offset);
      const note = isNewer ? undefined : table.get(key, NOTE);
      if (deletesNote && (isNewer || note !== undefined)) table.delete(key);
      if (note !== undefined)
        return typeof note === 'string' ? { stored: note, output: note } : note;
    }
    if (!isAsStored) return NO_KEYS;
    return this.#keysOfValues(index, keyInTable(row.key!), json, json);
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
    // The entries of a dropped index stay for a while.
    const hadLongTexts = header.version === FORMAT_WITH_LONG_TEXTS && dropped.length > 0;
    if (hadLongTexts || indexes.some(({ hasLongTexts }) => hasLongTexts))
      header.version = FORMAT_WITH_LONG_TEXTS;
    else if (indexes.some(({ scheme }) => scheme !== undefined))
      header.version = FORMAT_WITH_SCHEMES;
    else
      header.version = indexes.length + dropped.length > 0 ? FORMAT_WITH_INDEXES : FORMAT_VERSION;
  }
}
