/**
 * Encodes and decodes producer snapshots (`.snapshot`) in Kafka's format. A snapshot contains the state of the
 * producers up to the offset in the file name.
 *
 * A snapshot describes only the last batch of each producer, but the broker needs the last five to recognise duplicates
 * after a restart. Odradek keeps track of those five in a separate file, `recent-batches` (see recent-batches.ts).
 */
import { offset, producerEpoch, producerId } from '@odradek/protocol';
import type { Crc32c } from '@odradek/ports';
import { readInt64, writeInt64 } from './int64.ts';
import { NO_TRANSACTION } from './producer-entry.ts';
import type { ProducerEntry } from './producer-entry.ts';

/**
 * The file contains:
 *
 *   version                             int16
 *   CRC-32C of everything after it      uint32
 *   number of entries                   int32
 *   entries                             ENTRY_BYTES each
 */
const VERSION = 1;
const CRC_AT = 2;
const COUNT_AT = 6;
const ENTRIES_AT = 10;
/**
 * An entry contains:
 *
 *   producer id                                int64
 *   epoch                                      int16
 *   last sequence                              int32
 *   last offset                                int64
 *   offset delta                               int32
 *   timestamp                                  int64
 *   coordinator epoch                          int32
 *   first offset of the current transaction    int64
 */
const ENTRY_BYTES = 46;

export function encodeSnapshot(
  entries: Iterable<ProducerEntry>,
  count: number,
  crc32c: Crc32c,
): Uint8Array {
  const bytes = new Uint8Array(ENTRIES_AT + count * ENTRY_BYTES);
  const view = new DataView(bytes.buffer);
  view.setInt16(0, VERSION);
  view.setInt32(COUNT_AT, count);
  let at = ENTRIES_AT;
  for (const entry of entries) {
    const last = entry.batches.at(-1);
    writeInt64(view, at, entry.producerId);
    view.setInt16(at + 8, entry.epoch);
    view.setInt32(at + 10, last?.lastSequence ?? -1);
    writeInt64(view, at + 14, last?.lastOffset ?? -1);
    view.setInt32(at + 22, last?.offsetDelta ?? 0);
    writeInt64(view, at + 26, entry.lastTimestampMs);
    view.setInt32(at + 34, entry.coordinatorEpoch);
    writeInt64(view, at + 38, entry.txnFirstOffset);
    at += ENTRY_BYTES;
  }
  view.setUint32(CRC_AT, crc32c(bytes.subarray(COUNT_AT)));
  return bytes;
}

/**
 * Returns undefined if the snapshot is damaged or has another version. An older snapshot and the log contain the same
 * information.
 */
export function decodeSnapshot(bytes: Uint8Array, crc32c: Crc32c): ProducerEntry[] | undefined {
  if (bytes.length < ENTRIES_AT) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const count = view.getInt32(COUNT_AT);
  if (
    view.getInt16(0) !== VERSION ||
    count < 0 ||
    bytes.length !== ENTRIES_AT + count * ENTRY_BYTES
  )
    return undefined;
  if (crc32c(bytes.subarray(COUNT_AT)) !== view.getUint32(CRC_AT)) return undefined;
  const entries: ProducerEntry[] = [];
  for (let at = ENTRIES_AT; at < bytes.length; at += ENTRY_BYTES) {
    const lastOffset = readInt64(view, at + 14);
    const timestampMs = readInt64(view, at + 26);
    const txnFirstOffset = readInt64(view, at + 38);
    entries.push({
      producerId: producerId(readInt64(view, at)),
      epoch: producerEpoch(view.getInt16(at + 8)),
      coordinatorEpoch: view.getInt32(at + 34),
      lastTimestampMs: timestampMs,
      txnFirstOffset: txnFirstOffset < 0 ? NO_TRANSACTION : offset(txnFirstOffset),
      batches:
        lastOffset < 0
          ? []
          : [
              {
                lastSequence: view.getInt32(at + 10),
                lastOffset: offset(lastOffset),
                offsetDelta: view.getInt32(at + 22),
                timestampMs,
              },
            ],
    });
  }
  return entries;
}
