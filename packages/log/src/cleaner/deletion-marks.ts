/**
 * A key has an *owner*: its bytes before the first `|`, or the whole key if it has none. A *deletion mark* is a record
 * outside of a transaction with the key `OWNER|`, no value, and the header `odradek.mark` = `deleted`. It erases the
 * earlier records of its owner that have a value.
 */
import type { BatchView, RecordView } from '@odradek/protocol';
import { asciiText } from '../text.ts';
import type { KeyOffsets } from './key-offsets.ts';

const SEPARATOR = 0x7c;
const MARK_HEADER = 'odradek.mark';
const DELETED = 'deleted';

export function ownerOf(key: Uint8Array): Uint8Array {
  const end = key.indexOf(SEPARATOR);
  return end < 0 ? key : key.subarray(0, end);
}

export function isDeletionMark(batch: BatchView, record: RecordView): boolean {
  if (batch.isTransactional || batch.isControl || record.value !== null) return false;
  const { key } = record;
  if (key === null || ownerOf(key).length !== key.length - 1) return false;
  return record.headers.some(
    ({ key: name, value }) =>
      name === MARK_HEADER && value?.length === DELETED.length && asciiText(value) === DELETED,
  );
}

/** `marks` has the offset of the last deletion mark of each owner. */
export function isErased(marks: KeyOffsets, record: RecordView): boolean {
  const { key } = record;
  return key !== null && record.offset < marks.get(ownerOf(key)) && record.value !== null;
}
