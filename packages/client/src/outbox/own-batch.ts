/**
 * Tells the batches of an outbox's sender from those of other producers. A producer id is not enough for that: a server
 * that was restored from a backup may give the same id to somebody else. The server would then take a batch of one for
 * a repetition of the other's, acknowledge it, and store nothing.
 *
 * All other producers count their sequence numbers from 0. The sender begins at a high random number instead, which a
 * server allows for a producer that it does not know (KIP-360). So the header of a batch identifies it.
 */
import type { Random } from '@odradek/ports';
import type { HeaderInput, RecordInput } from '@odradek/protocol';
import { asCreated } from '../records/created-at.ts';
import type { Identity } from '../producer/producer.machine.ts';

/** The numbers begin between this and its double, which leaves room for a billion records before they wrap to 0. */
const FIRST_SEQUENCE_MIN = 2 ** 29;

export interface BatchNumbers extends Identity {
  readonly baseSequence: number;
}

/** A record in the server's log. `index` is its place in the batch as it was sent. Compaction leaves gaps. */
export interface StoredRecord {
  readonly index: number;
  /** Undefined if the server has replaced the timestamp (LogAppendTime). */
  readonly timestampMs: number | undefined;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly HeaderInput[];
}

export const randomFirstSequence = (random: Random): number =>
  FIRST_SEQUENCE_MIN + (random.uint32() % FIRST_SEQUENCE_MIN);

/** Whether no other producer has a batch with this sequence number. Otherwise only the records identify the batch. */
export const isDistinctive = (baseSequence: number): boolean => baseSequence >= FIRST_SEQUENCE_MIN;

export function hasSameContent(stored: StoredRecord, own: RecordInput | undefined): boolean {
  if (own === undefined) return false;
  const ownHeaders = own.headers ?? [];
  const { headers } = stored.headers.length > ownHeaders.length ? createdOf(stored) : stored;
  return (
    isSame(stored.key, own.key) &&
    isSame(stored.value, own.value) &&
    headers.length === ownHeaders.length &&
    headers.every(
      ({ key, value }, at) => key === ownHeaders[at]!.key && isSame(value, ownHeaders[at]!.value),
    )
  );
}

export const hasSameTime = (stored: StoredRecord, own: RecordInput): boolean =>
  stored.timestampMs === undefined ||
  stored.timestampMs === own.timestampMs ||
  createdOf(stored).timestampMs === own.timestampMs;

const createdOf = ({ timestampMs = -1, headers }: StoredRecord): ReturnType<typeof asCreated> =>
  asCreated({ timestampMs, headers });

const isSame = (a: Uint8Array | null | undefined, b: Uint8Array | null | undefined): boolean =>
  a == null || b == null
    ? a == null && b == null
    : a.length === b.length && a.every((byte, at) => byte === b[at]);
