/** A message that the owner has taken from the share group, and that is not finished. Its record stays in the topic. */
import { murmur2, type ReadRecord } from '@odradek/client';
import { closesGroup, deliveryTimeOf, isJmsMessage } from '../jms/annotations.ts';
import { outlineOf } from '../message/from-record.ts';
import { expiryOf } from '../message/message.ts';
import type { Queue } from '../store/definitions.ts';
import { hasTwoPriorities, priorityOf } from '../store/priorities.ts';
import { numberIn } from '../values/value.ts';
import { keyOf, type Position } from './letters.ts';

/** Only a record with such a header is parsed when it is fetched. */
const DECIDING_HEADER =
  /^amqp\.(?:ttl|absolute-expiry-time|delivery-count|group-sequence|annotation\.x-opt-)/;
const PRIORITY_HEADER = 'amqp.priority';
/** As in ActiveMQ, groups with the same hash share their consumer, so that their number needs no limit. */
const GROUP_BUCKETS = 1024;
const RECORD_BYTES = 200;

/** The memory for the records of all owners in a server. Without room, a record is read again when it is needed. */
export interface RecordPool {
  bytesLeft: number;
}

export class Entry implements Position {
  readonly partition: number;
  readonly offset: number;
  readonly key: number;
  /** 'ready', 'delayed', 'dying' until its dead letter is stored, or the run whose client has it. */
  holder = 'ready';
  /** Also while the ledger is being written, when the share group still has the message. */
  isInLedger = false;
  failures = 0;
  isRedelivered = false;
  priority = 0;
  bodyBytes = 0;
  expiresAtMs = Infinity;
  /** Its time to live is 0: only a consumer that was ready when it came may get it. */
  isImmediate = false;
  deliverAtMs = 0;
  group: number | undefined;
  /** The next message of its group may go to another consumer. */
  closesGroup = false;
  isJms = false;
  record: ReadRecord | undefined;

  constructor(position: Position) {
    this.partition = position.partition;
    this.offset = position.offset;
    this.key = keyOf(position);
  }

  describe(record: ReadRecord, queue: Queue): void {
    const { messageTtlMs = Infinity, maxPriority } = queue.settings;
    const hasPriorities = maxPriority !== undefined || hasTwoPriorities(queue);
    const { key, value, headers, timestampMs } = record;
    this.bodyBytes = value?.length ?? 0;
    this.group = key === null ? undefined : (murmur2(key) >>> 0) % GROUP_BUCKETS;
    this.expiresAtMs = timestampMs + messageTtlMs;
    const decides = (name: string): boolean =>
      DECIDING_HEADER.test(name) || (hasPriorities && name === PRIORITY_HEADER);
    if (headers.some((header) => decides(header.key))) {
      const message = outlineOf(record);
      const { fields } = message;
      this.expiresAtMs = expiryOf(message, timestampMs, messageTtlMs);
      this.priority = priorityOf(queue, message);
      this.deliverAtMs = deliveryTimeOf(message);
      this.closesGroup = closesGroup(message);
      this.isJms = isJmsMessage(message);
      this.failures = Math.max(this.failures, numberIn(fields.get('delivery-count')) ?? 0);
      this.isRedelivered ||= this.failures > 0;
    }
    this.isImmediate = this.expiresAtMs === timestampMs;
  }

  /** With `isNeeded` it is kept even without room. */
  keep(record: ReadRecord, pool: RecordPool, isNeeded = false): void {
    if (this.record !== undefined || (pool.bytesLeft <= 0 && !isNeeded)) return;
    this.record = record;
    pool.bytesLeft -= bytesOf(record);
  }

  /** Returns the record that it had. */
  forget(pool: RecordPool): ReadRecord | undefined {
    const { record } = this;
    if (record !== undefined) pool.bytesLeft += bytesOf(record);
    this.record = undefined;
    return record;
  }
}

export const bytesOf = ({ key, value, headers }: ReadRecord): number =>
  headers.reduce(
    (sum, header) => sum + RECORD_BYTES + header.key.length + (header.value?.length ?? 0),
    RECORD_BYTES + (key?.length ?? 0) + (value?.length ?? 0),
  );
