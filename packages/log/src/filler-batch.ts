/**
 * A *filler* takes the place and the size of a batch that has lost all of its records. It is a control batch of an unknown
 * type, which clients skip. An empty gzip batch would not do, because librdkafka aborts on it.
 *
 * A filler has no producer. Its value begins with the attributes and the producer's fields of the emptied batch.
 */
import type { Crc32c } from '@odradek/ports';
import { BATCH_HEADER_BYTES, BatchView, buildBatch, recordsIn } from '@odradek/protocol';

/** The version 0, and the type "OD". */
const KEY = [0, 0, 0x4f, 0x44];
const ATTRIBUTES = [21, 23] as const;
const PRODUCER = [43, 57] as const;
const ATTRIBUTES_BYTES = 2;
const KEPT_BYTES = 16;
/** Lengths are varints, so the value alone cannot reach each size. */
const EXTRA_HEADERS = [[], [{ key: '_', value: null }]];

/** Undefined if it does not fit. */
export function fillerFor(
  emptied: BatchView,
  sizeBytes: number,
  crc32c: Crc32c,
): BatchView | undefined {
  const {
    baseOffset,
    leaderEpoch,
    maxTimestampMs: timestampMs,
    lastOffsetDelta: offsetDelta,
  } = emptied;
  const [header, key, value] = [emptied.slice(), Uint8Array.from(KEY), new Uint8Array(sizeBytes)];
  value.set([...header.subarray(...ATTRIBUTES), ...header.subarray(...PRODUCER)]);
  for (const headers of EXTRA_HEADERS)
    for (let length = sizeBytes, attempt = 0; attempt < 4; attempt++) {
      const records = [
        { timestampMs, offsetDelta, key, value: value.subarray(0, length), headers },
      ];
      const bytes = buildBatch({ records, baseOffset, leaderEpoch, isControl: true, crc32c });
      if (bytes.length === sizeBytes) return new BatchView(bytes);
      length = Math.max(KEPT_BYTES, length + sizeBytes - bytes.length);
    }
  return undefined;
}

/** Needs only the header. */
export const mayBeFiller = (batch: BatchView): boolean => batch.isControl && batch.producerId < 0;

/** The header of the emptied batch, with a wrong length and checksum. Undefined if this is no filler. */
export function emptiedIn(batch: BatchView): BatchView | undefined {
  if (!mayBeFiller(batch) || batch.compression !== undefined) return undefined;
  const [record] = recordsIn(batch);
  if (!record?.value || KEY.some((byte, at) => record.key?.[at] !== byte)) return undefined;
  const header = new Uint8Array(BATCH_HEADER_BYTES);
  header.set(batch.slice().subarray(0, PRODUCER[0]));
  header.set(record.value.subarray(0, ATTRIBUTES_BYTES), ATTRIBUTES[0]);
  header.set(record.value.subarray(ATTRIBUTES_BYTES, KEPT_BYTES), PRODUCER[0]);
  return new BatchView(header);
}
