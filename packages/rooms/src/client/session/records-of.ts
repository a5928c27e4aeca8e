import type { FromServer, MessageOf } from '../../wire/messages.ts';
import { decodeRecords } from '../../wire/records.ts';
import type { CopiedRecord } from '../storage/format.ts';

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] };

/** Of several records each gets bytes of its own, because a clone of a view has the whole body. */
export function recordsOf(
  { own }: MessageOf<FromServer, 'records'>,
  body: Uint8Array,
): CopiedRecord[] {
  const records: Mutable<CopiedRecord>[] = decodeRecords(body);
  const sequences = own && new Map(own);
  for (const record of records) {
    const sequence = sequences?.get(record.offset);
    if (sequence !== undefined) record.sequence = sequence;
    if (records.length === 1) break;
    record.value &&= record.value.slice();
    record.headers = record.headers.map(({ key, value }) => ({
      key,
      value: value && value.slice(),
    }));
  }
  return records;
}
