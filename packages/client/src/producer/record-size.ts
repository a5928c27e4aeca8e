/**
 * Estimates the uncompressed size of a record, erring slightly on the high side. The producer uses this estimate to
 * limit both its buffer memory and the size of its requests.
 */
import type { ProducerRecord } from './producer-options.ts';

/** The most bytes that the lengths, the offset and the timestamp of a record can take. */
const RECORD_OVERHEAD_BYTES = 24;
const HEADER_OVERHEAD_BYTES = 6;
/** The largest size in UTF-8 of one unit of UTF-16. */
const CHARACTER_BYTES_MAX = 3;

export const BATCH_OVERHEAD_BYTES = 61;

export function sizeOf({ key, value, headers }: ProducerRecord): number {
  let bytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  if (headers !== undefined)
    for (const header of headers)
      bytes +=
        HEADER_OVERHEAD_BYTES +
        CHARACTER_BYTES_MAX * header.key.length +
        (header.value?.length ?? 0);
  return bytes;
}
