/**
 * Tables and views derive their state from a topic: a table holds the latest record of each key, and a view computes
 * its state from all records. All tables and views of a topic share one consumer (topic-reader.ts). A `TopicFollower`
 * delivers that consumer's records to one table or view, and tracks the position of this table or view in the topic.
 */
import type { ConsumerRecord, OffsetAndEpoch } from '@odradek/client';
import type { StateBus } from './state-bus.ts';
import { readerOf } from './topic-reader.ts';
import type { Follower, TopicReader } from './topic-reader.ts';

/** How far a topic was read. */
export interface TopicPosition {
  readonly topicId: string;
  /** By partition. */
  readonly partitions: readonly OffsetAndEpoch[];
}

export interface FollowerEvents {
  /** Called before the topic is opened. It may create the topic. */
  opening(): Promise<unknown>;
  /** Records of one partition, in order. The next call follows when the promise resolves. */
  received(records: readonly ConsumerRecord[]): Promise<void> | void;
  /** As `restart` of `Follower`. */
  restarted(hasGap: boolean): void;
  /** Everything was received that the log contained when it was opened, and all records before `reached`. */
  caughtUp(reached: (partition: number) => number): void;
  /** Whether `caughtUp` is to be called again as further records arrive. */
  needsMore(): boolean;
  /** The broker refuses to serve the topic, or the bus is closed. `caughtUp` follows if that changes. */
  failed(error: Error): void;
}

export class TopicFollower implements Follower {
  readonly #events: FollowerEvents;
  readonly #reader: TopicReader;
  #topicId: string | undefined;
  #positions: OffsetAndEpoch[];
  #isCaughtUp = false;
  wantsStoredOnly = false;

  constructor(bus: StateBus, topic: string, events: FollowerEvents, from?: TopicPosition) {
    this.#events = events;
    this.#topicId = from?.topicId;
    this.#positions = [...(from?.partitions ?? [])];
    this.#reader = readerOf(bus, topic);
    this.#reader.add(this);
  }

  /** Undefined until the topic is known. */
  get topicId(): string | undefined {
    return this.#topicId;
  }

  close(): void {
    this.#reader.remove(this);
  }

  /** Calls `caughtUp` once more, when everything was received that the broker's copy of the topic has now. */
  catchUpWithCopy(): void {
    this.wantsStoredOnly = true;
    this.catchUp();
  }

  /** Calls `caughtUp` once more. */
  catchUp(): void {
    this.#isCaughtUp = false;
    this.#reader.beginAgain();
  }

  failed(error: Error): void {
    this.#isCaughtUp = false;
    this.#events.failed(error);
  }

  opening(): Promise<unknown> {
    return this.#events.opening();
  }

  opened(topicId: string): void {
    if (this.#topicId !== undefined && this.#topicId !== topicId) this.restart(false);
    this.#topicId = topicId;
  }

  position(partition: number): OffsetAndEpoch | undefined {
    return this.#positions[partition];
  }

  async take(records: readonly ConsumerRecord[]): Promise<void> {
    const last = records.at(-1);
    if (last === undefined) return;
    const { partition, offset, leaderEpoch } = last;
    const next = this.#positions[partition]?.offset ?? 0;
    if (offset < next) return;
    this.#positions[partition] = { offset: offset + 1, leaderEpoch };
    await this.#events.received(records.filter((record) => record.offset >= next));
  }

  caughtUp(reached: (partition: number) => number): void {
    if (this.#isCaughtUp && !this.#events.needsMore()) return;
    this.#isCaughtUp = true;
    this.#events.caughtUp(reached);
  }

  restart(hasGap: boolean): void {
    // What looks like a gap may be another topic of the same name, which `opened` finds out.
    if (!hasGap) this.#topicId = undefined;
    this.#positions = [];
    this.#isCaughtUp = false;
    this.#events.restarted(hasGap);
  }
}
