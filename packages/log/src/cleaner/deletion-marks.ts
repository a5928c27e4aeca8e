/**
 * A key has an *owner*: its bytes before the first `|`, or the whole key if it has none. A *deletion mark* is a record
 * outside of a transaction with the key `OWNER|`, no value, and the header `odradek.mark` = `deleted`. It erases the
 * earlier records of its owner that have a value. With `erased` as that header, it erases only those that have its own
 * `odradek.author`, and with the header `odradek.before` only below that offset. A record's `odradek.event.author` counts
 * in place of its author. Each header `odradek.row` = `OFFSET|KEY` of such a mark also erases the records with the key
 * `OWNER|KEY` below that offset, whoever has written them. A record without a value stays, and loses its `odradek.result`.
 */
import type { BatchView, RecordView } from '@odradek/protocol';
import { SEAL_HEADER, TopicSeals } from '@odradek/protocol/seal';
import { utf8Decode } from '@odradek/protocol/utf8';
import { asciiText } from '../text.ts';
import type { KeyOffsets } from './key-offsets.ts';

const SEPARATOR = 0x7c;
const MARK_HEADER = 'odradek.mark';
const AUTHOR_HEADER = 'odradek.author';
const EVENT_AUTHOR_HEADER = 'odradek.event.author';
const BEFORE_HEADER = 'odradek.before';
const ROW_HEADER = 'odradek.row';
const RESULT_HEADER = 'odradek.result';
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
  if (mark !== 'deleted' && (mark !== 'erased' || headerOf(record, AUTHOR_HEADER) === undefined))
    return false;
  // A Kafka program may have passed on the mark of another topic or owner.
  const seal = headerOf(record, SEAL_HEADER);
  const seals = new TopicSeals(folder.slice(0, folder.lastIndexOf('-')));
  return !seal || seals.scopeOf(seal, utf8Decode(ownerOf(key)), '', null) === 'record';
}

/** The marks of one pass. */
export class Marks {
  /** By `OWNER`, `OWNER|AUTHOR` or `|OWNER|KEY`: the offset below which records are erased. */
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
    if (textOf(mark, MARK_HEADER) === 'deleted') return this.#ends.put(owner, mark.offset);
    const isFirst = this.size === 0;
    const put = (key: Uint8Array, before: string | undefined): boolean => {
      const end = Math.min(Number(before ?? Infinity) || 0, mark.offset);
      return this.#ends.put(key, Math.max(this.#ends.get(key), end));
    };
    this.#hasAuthors = true;
    let fits = put(joined(owner, headerOf(mark, AUTHOR_HEADER)!), textOf(mark, BEFORE_HEADER));
    for (const { key, value } of mark.headers) {
      if (key !== ROW_HEADER || value === null) continue;
      const before = ownerOf(value);
      this.#hasRows = true;
      fits &&= put(
        joined(NO_OWNER, joined(owner, value.subarray(before.length + 1))),
        asciiText(before.subarray(0, MARK_BYTES_MAX)),
      );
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
    if (!this.#hasAuthors) return false;
    if (this.#hasRows && offset < this.#ends.get(joined(NO_OWNER, key))) return true;
    const author = headerOf(record, EVENT_AUTHOR_HEADER) ?? headerOf(record, AUTHOR_HEADER);
    return author !== undefined && offset < this.#ends.get(joined(owner, author));
  }
}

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
