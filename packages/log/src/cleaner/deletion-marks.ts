/**
 * A key has an *owner*: its bytes before the first `|`, or the whole key if it has none. A *deletion mark* is a record
 * outside of a transaction with the key `OWNER|`, no value, and the header `odradek.mark` = `deleted`. It erases the
 * earlier records of its owner that have a value. With `erased` as that header, it erases only those that have its own
 * `odradek.author`, and with the header `odradek.before` only below that offset. A record's `odradek.event.author` counts
 * in place of its author. Each header `odradek.row` = `OFFSET|KEY` of such a mark also erases the records with the key
 * `OWNER|KEY` below that offset, whoever has written them. A record without a value stays, and loses its `odradek.result`.
 * With `purged` as that header, each header `odradek.erase` = `OFFSET@TIMESTAMP` erases that record of the owner, and
 * those that have the same text in `odradek.replaces`.
 */
import type { BatchView, RecordView } from '@odradek/protocol';
import { SEAL_HEADER, TopicSeals } from '@odradek/protocol/seal';
import { utf8Decode } from '@odradek/protocol/utf8';
import { asciiBytes, asciiText } from '../text.ts';
import { murmur3, type KeyOffsets } from './key-offsets.ts';
import { WantedNames } from './owner-chunk.ts';

const SEPARATOR = 0x7c;
const MARK_HEADER = 'odradek.mark';
const AUTHOR_HEADER = 'odradek.author';
const EVENT_AUTHOR_HEADER = 'odradek.event.author';
const BEFORE_HEADER = 'odradek.before';
const ROW_HEADER = 'odradek.row';
const RESULT_HEADER = 'odradek.result';
const ERASE_HEADER = 'odradek.erase';
const REPLACES_HEADER = 'odradek.replaces';
const NAMING_HEADERS = [AUTHOR_HEADER, EVENT_AUTHOR_HEADER, REPLACES_HEADER];
const MARK_BYTES_MAX = 16;
const SPACE = 0x20;
const NO_OWNER = new Uint8Array(0);

export function ownerOf(key: Uint8Array): Uint8Array {
  const end = key.indexOf(SEPARATOR);
  return end < 0 ? key : key.subarray(0, end);
}

export function isDeletionMark(folder: string, batch: BatchView, record: RecordView): boolean {
  if (batch.isTransactional || batch.isControl || record.value !== null) return false;
  const { key } = record;
  if (key === null || ownerOf(key).length !== key.length - 1) return false;
  const mark = textOf(record, MARK_HEADER);
  const erases =
    mark === 'deleted' ||
    (mark === 'erased' && headerOf(record, AUTHOR_HEADER) !== undefined) ||
    (mark === 'purged' && headerOf(record, ERASE_HEADER) !== undefined);
  if (!erases) return false;
  // A Kafka program may have passed on the mark of another topic or owner.
  const seal = headerOf(record, SEAL_HEADER);
  const seals = new TopicSeals(folder.slice(0, folder.lastIndexOf('-')));
  return !seal || seals.scopeOf(seal, utf8Decode(ownerOf(key)), '', null) === 'record';
}

/** The hash under which the owner index has everything that may be a mark. */
export const MARKS_HASH = 0;

/** Passes on the hash of each name by which `Marks` may ask for the record. A change needs a new version of the index. */
export function hashNames(record: RecordView, add: (hash: number) => void): void {
  const { key } = record;
  if (key === null) return;
  const owner = ownerOf(key);
  const ofOwner = murmur3(owner, 0);
  add(ofOwner);
  if (key.length > owner.length) add(murmur3(key, 0));
  if (key.length === owner.length + 1 && record.value === null) add(MARKS_HASH);
  record.visitHeaders(NAMING_HEADERS, (value) => add(murmur3(value, ofOwner)));
}

/** The marks of one pass. */
export class Marks {
  /** Each erased record has one of these names, or one of these offsets. */
  readonly names = new WantedNames();
  readonly offsets = new Set<number>();
  /** By `OWNER`, `OWNER|AUTHOR`, `|OWNER|KEY` or `||OWNER|EVENT`: the offset below which records are erased. */
  readonly #ends: KeyOffsets;
  #hasAuthors = false;
  #hasRows = false;

  constructor(ends: KeyOffsets) {
    this.#ends = ends;
  }

  get size(): number {
    return this.#ends.size;
  }

  /** Takes a record for which `isDeletionMark` holds. Returns false if there is no room for it. */
  add(mark: RecordView): boolean {
    const owner = ownerOf(mark.key!);
    const ofOwner = murmur3(owner, 0);
    const type = textOf(mark, MARK_HEADER);
    const isFirst = this.size === 0;
    let fits = true;
    const put = (key: Uint8Array, hash: number, before?: string): void => {
      const end = Math.min(Number(before ?? Infinity) || 0, mark.offset);
      fits &&= this.#ends.put(key, Math.max(this.#ends.get(key), end));
      if (fits) this.names.add(hash);
    };
    if (type === 'deleted') put(owner, ofOwner);
    if (type === 'erased') {
      const author = headerOf(mark, AUTHOR_HEADER)!;
      this.#hasAuthors = true;
      put(joined(owner, author), murmur3(author, ofOwner), textOf(mark, BEFORE_HEADER));
    }
    for (const { key, value } of mark.headers) {
      if (value === null) continue;
      if (type === 'erased' && key === ROW_HEADER) {
        const before = ownerOf(value);
        const row = joined(owner, value.subarray(before.length + 1));
        this.#hasRows = true;
        put(joined(NO_OWNER, row), murmur3(row, 0), asciiText(before.subarray(0, MARK_BYTES_MAX)));
      } else if (type === 'purged' && key === ERASE_HEADER) {
        put(eventName(owner, value), murmur3(value, ofOwner));
        if (fits)
          this.offsets.add(Number.parseInt(asciiText(value.subarray(0, MARK_BYTES_MAX)), 10));
      }
    }
    // No room server writes a mark that fills a whole map. One that does must not stop all later marks.
    return fits || isFirst;
  }

  /** Whether the record has a value or a result that has to go. */
  erase(record: RecordView): boolean {
    const { key, offset } = record;
    if (key === null || (record.value === null && !hasResult(record))) return false;
    const owner = ownerOf(key);
    if (offset < this.#ends.get(owner)) return true;
    if (this.offsets.size > 0) {
      const own = this.offsets.has(offset) && asciiBytes(`${offset}@${record.timestampMs}`);
      for (const event of [own, headerOf(record, REPLACES_HEADER)])
        if (event && offset < this.#ends.get(eventName(owner, event))) return true;
    }
    if (!this.#hasAuthors) return false;
    if (this.#hasRows && offset < this.#ends.get(joined(NO_OWNER, key))) return true;
    const author = headerOf(record, EVENT_AUTHOR_HEADER) ?? headerOf(record, AUTHOR_HEADER);
    return author !== undefined && offset < this.#ends.get(joined(owner, author));
  }
}

const eventName = (owner: Uint8Array, event: Uint8Array): Uint8Array =>
  joined(NO_OWNER, joined(NO_OWNER, joined(owner, event)));

const hasResult = (record: RecordView): boolean =>
  headerOf(record, RESULT_HEADER)?.some((byte) => byte !== SPACE) === true;

/** Changes the bytes that the record views. */
export const blankResult = (record: RecordView): void =>
  void headerOf(record, RESULT_HEADER)?.fill(SPACE);

const headerOf = ({ headers }: RecordView, name: string): Uint8Array | undefined =>
  headers.find(({ key }) => key === name)?.value ?? undefined;

function textOf(record: RecordView, name: string): string | undefined {
  const value = headerOf(record, name);
  return value && asciiText(value.subarray(0, MARK_BYTES_MAX));
}

function joined(owner: Uint8Array, author: Uint8Array): Uint8Array {
  const key = new Uint8Array(owner.length + 1 + author.length).fill(SEPARATOR);
  key.set(owner);
  key.set(author, owner.length + 1);
  return key;
}
