/**
 * A delivery contains the records that a member of a share group has received from one partition in one response. The
 * member holds a lock on these records until it has acknowledged them or the lock expires.
 */
import { StartRule } from '@odradek/protocol';
import { ProtocolViolation } from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';
import type { ConsumerRecord, Fetched } from '../consumer/fetched.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';

/** Consecutive offsets that the member has acquired. */
export interface AcquiredRange {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryCount: number;
  /** StartRule. */
  readonly startRule: number;
}

export interface OffsetRange {
  readonly firstOffset: number;
  readonly lastOffset: number;
}

/** A record on which the member holds a lock. */
export interface QueueRecord {
  readonly record: ConsumerRecord;
  /** 1 for the first delivery. */
  readonly deliveryCount: number;
  readonly delivery: Delivery;
  /** When the program received the record. */
  readonly takenAtMs: number;
  /** The program may start the record only after `QueueConsumer.begin`. */
  readonly mustAnnounce: boolean;
  /** The record may have crashed earlier members, and this is its last attempt: process no other at the same time. */
  readonly mustRunAlone: boolean;
}

/** Receives acquired offsets at which there is no record. */
export type OnGap = (delivery: Delivery, firstOffset: number, lastOffset: number) => void;

export class Delivery implements TopicPartition {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: string;
  /** When the lock ends, unless it is renewed. */
  lockEndsMs: number;
  /** Whether the lock was lost: with the connection, or because the partition has another leader. */
  isLost = false;
  /** The offsets of records that the program has received and not finished. */
  readonly started = new Set<number>();
  /** Those of them whose start the leader has yet to confirm. */
  readonly unannounced = new Set<number>();
  /** Whether the leader has counted this delivery as an attempt, even for records that are never started. */
  readonly isCounted: boolean;
  readonly #hasRecordsToAnnounce: boolean;
  /** How many acquired offsets were neither returned nor skipped. */
  waiting: number;
  readonly #host: ClientHost;
  readonly #fetched: Fetched;
  #ranges: readonly AcquiredRange[];
  /** The index of the range from which records are returned. */
  #rangeAt = 0;
  /** The offset at which the search for the next record continues. */
  #position: number;
  /** The offset after the last batch that was decoded. Its checksum was right. */
  #readTo = 0;
  #records: readonly ConsumerRecord[] = [];
  #recordsAt = 0;

  constructor(
    host: ClientHost,
    { topic, partition, topicId }: TopicPartition & { readonly topicId: string },
    fetched: Fetched,
    acquired: readonly AcquiredRange[],
    lockEndsMs: number,
  ) {
    this.topic = topic;
    this.partition = partition;
    this.topicId = topicId;
    this.lockEndsMs = lockEndsMs;
    this.#host = host;
    this.#fetched = fetched;
    this.#ranges = acquired;
    this.isCounted = acquired[0]?.startRule === StartRule.COUNTED;
    this.#hasRecordsToAnnounce = acquired.some((each) => each.startRule >= StartRule.ANNOUNCED);
    this.#position = acquired[0]?.firstOffset ?? 0;
    this.waiting = acquired.reduce((sum, each) => sum + each.lastOffset - each.firstOffset + 1, 0);
  }

  /**
   * Returns the next record; undefined after the last one. `onGap` receives acquired offsets at which there is no
   * record, because it was compacted away, or is a marker of a transaction.
   *
   * Offsets after the last received batch are not gaps: their records exist, and would be lost. So this throws
   * ProtocolViolation for them, as for a damaged batch.
   */
  next(takenAtMs: number, onGap: OnGap): QueueRecord | undefined {
    for (;;) {
      const range = this.#ranges[this.#rangeAt];
      if (range === undefined) return undefined;
      const record = this.#recordFrom(this.#position);
      if (record === undefined && this.#readTo <= range.lastOffset)
        throw new ProtocolViolation(
          `${this.topic}-${this.partition}: the response has no complete batch for offset ${Math.max(this.#position, this.#readTo)}, although the broker has delivered it`,
        );
      const end = Math.min(record?.offset ?? Infinity, range.lastOffset + 1);
      if (end > this.#position) {
        this.waiting -= end - this.#position;
        onGap(this, this.#position, end - 1);
      }
      if (record === undefined || record.offset > range.lastOffset) {
        this.#rangeAt += 1;
        this.#position = this.#ranges[this.#rangeAt]?.firstOffset ?? end;
        continue;
      }
      this.#position = record.offset + 1;
      this.waiting -= 1;
      this.started.add(record.offset);
      const { deliveryCount, startRule } = range;
      const mustAnnounce = startRule >= StartRule.ANNOUNCED;
      if (mustAnnounce) this.unannounced.add(record.offset);
      const mustRunAlone = startRule === StartRule.ALONE;
      return { record, deliveryCount, delivery: this, takenAtMs, mustAnnounce, mustRunAlone };
    }
  }

  /** The offsets whose outcome is open: those of started records, and all that follow. */
  get open(): readonly OffsetRange[] {
    const started = [...this.started].map((offset) => ({
      firstOffset: offset,
      lastOffset: offset,
    }));
    return [...started, ...this.unstarted];
  }

  /** Whether the leader will be asked to confirm a start. A fetch that waits for records would delay this. */
  get needsLeader(): boolean {
    return this.#hasRecordsToAnnounce && this.waiting + this.unannounced.size > 0;
  }

  /** The offsets that were not returned yet. */
  get unstarted(): readonly OffsetRange[] {
    return this.#ranges
      .slice(this.#rangeAt)
      .map(({ firstOffset, lastOffset }) => ({
        firstOffset: Math.max(firstOffset, this.#position),
        lastOffset,
      }))
      .filter(({ firstOffset, lastOffset }) => firstOffset <= lastOffset);
  }

  /** Gives up the records that were not returned yet. */
  drop(): void {
    this.#ranges = [];
    this.#records = [];
    this.#recordsAt = 0;
    this.waiting = 0;
  }

  /** The first fetched record at this offset or later. Decodes one batch after the other. */
  #recordFrom(offset: number): ConsumerRecord | undefined {
    for (;;) {
      const record = this.#records[this.#recordsAt];
      if (record === undefined) {
        if (this.#fetched.isRead) return undefined;
        const { topic, partition } = this;
        const read = this.#fetched.read(this.#host, topic, partition, offset);
        this.#readTo = read.nextOffset;
        this.#records = read.records;
        this.#recordsAt = 0;
      } else if (record.offset < offset) this.#recordsAt += 1;
      else return record;
    }
  }
}
