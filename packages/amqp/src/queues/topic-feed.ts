/**
 * Reads all records of a topic for an AMQP consumer. The records of each partition arrive in order. With a durable
 * subscription, the consumer's offsets are stored in a consumer group. Without one, the consumer chooses where to
 * start, and its offsets are not stored.
 */
import { Consumer, type PartitionOffset, type StartingAt } from '@odradek/client';
import type { TimerHandle } from '@odradek/ports';
import type { KafkaClient } from '../store/clients.ts';
import type { Feed, FeedOutcome, Taken } from './feed.ts';

/** An offset applies to each partition. 'last' is the last record of each partition. */
export type Start =
  | 'last'
  | StartingAt
  | { readonly offset: number }
  | { readonly offsets: ReadonlyMap<number, number> };

const NEW_PARTITIONS_CHECK_MS = 30_000;
const COMMIT_INTERVAL_MS = 1_000;
/** A consumer may hold a message for any time. When its partition must move to another server, it is sent again. */
const REBALANCE_TIMEOUT_MS = 5_000;

export class TopicFeed implements Feed {
  readonly isShared = false;
  readonly #client: KafkaClient;
  readonly #topic: string;
  readonly #group: string | undefined;
  readonly #consumer: Consumer;
  #timer: TimerHandle | undefined;
  #isClosed = false;

  /** The position is fixed when the promise resolves. So a reader from 'latest' gets every later record. */
  static async from(client: KafkaClient, topic: string, start: Start): Promise<TopicFeed> {
    const offsets = await offsetsAt(client, topic, start);
    const feed = new TopicFeed(client, topic, undefined);
    await feed.#consumer.assign(offsets);
    for (const it of offsets) feed.#consumer.seek(it, it.offset);
    feed.#watchPartitions();
    return feed;
  }

  static async ofGroup(client: KafkaClient, topic: string, group: string): Promise<TopicFeed> {
    const feed = new TopicFeed(client, topic, group);
    await feed.#consumer.subscribe([topic]);
    return feed;
  }

  private constructor(client: KafkaClient, topic: string, group: string | undefined) {
    this.#client = client;
    this.#topic = topic;
    this.#group = group;
    this.#consumer = new Consumer(client.cluster, {
      // For new partitions, and for records that retention has deleted before they were read.
      from: 'earliest',
      ...(group !== undefined && { group }),
      autoCommitIntervalMs: COMMIT_INTERVAL_MS,
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      metadataMaxAgeMs: NEW_PARTITIONS_CHECK_MS,
    });
  }

  take(): Taken | undefined {
    const record = this.#consumer.take();
    return record && { record, deliveryCount: 1 };
  }

  wait(): Promise<void> {
    return this.#consumer.wait();
  }

  /** The consumer fetches ahead up to a number of bytes, which takes nothing away from other readers. */
  want(): void {}

  finish({ record }: Taken, outcome: FeedOutcome): void {
    if (outcome !== 'released') this.#consumer.finished(record);
  }

  async backlog(): Promise<number> {
    const { admin } = this.#client;
    const ends = await admin.listOffsets(this.#topic, 'latest');
    const committed = this.#group === undefined ? [] : await admin.listGroupOffsets(this.#group);
    const hasJoined = this.#consumer.assignment.length > 0;
    let count = 0;
    for (const end of ends) {
      if (hasJoined && !this.#consumer.isAssigned(end)) continue;
      const stored = committed.find((it) => it.partition === end.partition)?.offset ?? 0;
      count += Math.max(0, end.offset - (this.#consumer.position(end) ?? stored));
    }
    return count;
  }

  close(): Promise<void> {
    this.#isClosed = true;
    if (this.#timer !== undefined) this.#client.cluster.host.clock.clearTimeout(this.#timer);
    this.#consumer.abandon();
    return this.#consumer.close();
  }

  #watchPartitions(): void {
    const { cluster } = this.#client;
    const topic = this.#topic;
    const check = async (): Promise<void> => {
      const { partitions } = await cluster.topic(topic);
      if (partitions.length > this.#consumer.assignment.length)
        await this.#consumer.assign(partitions.map((_, partition) => ({ topic, partition })));
    };
    if (this.#isClosed) return;
    this.#timer = cluster.host.clock.setTimeout(() => {
      // If the error lasts, the fetches fail too, and `take` reports it.
      void check()
        .catch(() => {})
        .then(() => this.#watchPartitions());
    }, NEW_PARTITIONS_CHECK_MS);
  }
}

async function offsetsAt(
  { admin }: KafkaClient,
  topic: string,
  start: Start,
): Promise<readonly PartitionOffset[]> {
  if (start === 'earliest') return admin.listOffsets(topic, start);
  const ends = await admin.listOffsets(topic, 'latest');
  if (start === 'latest') return ends;
  if (start === 'last') return ends.map((it) => ({ ...it, offset: Math.max(0, it.offset - 1) }));
  const wanted =
    'timestampMs' in start
      ? new Map((await admin.listOffsets(topic, start)).map((it) => [it.partition, it.offset]))
      : 'offsets' in start
        ? start.offsets
        : new Map(ends.map(({ partition }) => [partition, start.offset]));
  return ends.map((end) => {
    const offset = wanted.get(end.partition) ?? -1;
    return offset < 0 || offset > end.offset ? end : { ...end, offset };
  });
}
