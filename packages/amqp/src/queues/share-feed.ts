/**
 * A member of a share group. It fetches only as many records as its consumers can take now or will probably ask for soon,
 * which leaves the rest for the other members.
 */
import { openQueueConsumer, type QueueConsumer, type QueueRecord } from '@odradek/client/queue';
import type { Clock } from '@odradek/ports';
import { AcknowledgeType } from '@odradek/protocol';
import type { KafkaClient } from '../store/clients.ts';
import type { Feed, FeedOutcome } from './feed.ts';
import { backlogOf } from './share-offsets.ts';

export const START_SETTING = 'share.auto.offset.reset';

const ACKNOWLEDGEMENTS = {
  accepted: AcknowledgeType.ACCEPT,
  rejected: AcknowledgeType.REJECT,
  released: AcknowledgeType.RELEASE,
} as const;

/** The member also fetches as many records as were finished in this time, so that fast consumers do not wait. */
const AHEAD_MS = 200;
const AHEAD_MAX = 1_000;
/** A server may consume from thousands of queues that are empty most of the time. */
const IDLE_WAIT_MS = 10_000;
const FETCH_BYTES_MAX = 4 * 1024 * 1024;

export class ShareFeed implements Feed<QueueRecord> {
  readonly isShared = true;
  readonly #client: KafkaClient;
  readonly #clock: Clock;
  readonly #topic: string;
  readonly #group: string;
  readonly #consumer: QueueConsumer;
  /** For each partition, the offset after the highest record that was taken. */
  readonly #takenTo = new Map<number, number>();
  #held = 0;
  #wanted = 0;
  /** The records that were finished in the current period of AHEAD_MS, and in the period before it. */
  #finished = { period: 0, current: 0, previous: 0 };

  /** With `fromStart`, a new group begins with the oldest record, as a queue must. */
  static async open(
    client: KafkaClient,
    topic: string,
    group: string,
    { fromStart }: { readonly fromStart: boolean },
  ): Promise<ShareFeed> {
    const entries = fromStart ? await client.admin.describeConfig({ group }) : [];
    const start = entries.find(({ name }) => name === START_SETTING);
    if (fromStart && start?.value !== 'earliest' && start?.isOverride !== true)
      await client.admin.alterConfig({ group }, { [START_SETTING]: 'earliest' });
    return new ShareFeed(client, topic, group);
  }

  private constructor(client: KafkaClient, topic: string, group: string) {
    this.#client = client;
    this.#clock = client.cluster.host.clock;
    this.#topic = topic;
    this.#group = group;
    this.#consumer = openQueueConsumer(
      client.cluster,
      topic,
      { group, fetchMaxBytes: FETCH_BYTES_MAX },
      {
        limit: () => this.#held + this.#wanted,
        processed() {},
        idleWaitMs: IDLE_WAIT_MS,
        needsSession: true,
      },
    );
    this.#consumer.start();
  }

  /** How many records the consumers will probably ask for in the next moment. */
  get ahead(): number {
    const { current, previous } = this.#recent();
    return Math.min(AHEAD_MAX, Math.max(current, previous));
  }

  takenTo(partition: number): number {
    return this.#takenTo.get(partition) ?? 0;
  }

  take(): QueueRecord | undefined {
    const taken = this.#consumer.take();
    if (taken === undefined) return undefined;
    const { partition, offset } = taken.record;
    this.#takenTo.set(partition, Math.max(offset + 1, this.takenTo(partition)));
    this.#held += 1;
    this.#wanted = Math.max(0, this.#wanted - 1);
    return taken;
  }

  wait(): Promise<void> {
    return this.#consumer.wait();
  }

  want(count: number): void {
    this.#wanted = count;
    this.#consumer.fetchMore();
  }

  finish(taken: QueueRecord, outcome: FeedOutcome): void {
    this.#held -= 1;
    if (outcome !== 'released') this.#recent().current += 1;
    else {
      const { partition, offset } = taken.record;
      this.#takenTo.set(partition, Math.min(offset, this.takenTo(partition)));
    }
    this.#consumer.finish(taken, ACKNOWLEDGEMENTS[outcome]);
  }

  /** Accepts a record that no consumer has finished yet. That is no sign that the consumers will ask for more. */
  handOver(taken: QueueRecord): void {
    this.#held -= 1;
    this.#consumer.finish(taken, ACKNOWLEDGEMENTS.accepted);
  }

  /** The broker learns of finished records with a delay. So the records behind the last taken one are a second limit. */
  async backlog(): Promise<number> {
    let unfinished = 0;
    let behind = 0;
    for (const { partition, start, end, count } of await backlogOf(
      this.#client,
      this.#topic,
      this.#group,
    )) {
      unfinished += count;
      behind += Math.max(0, end - Math.max(start, this.takenTo(partition)));
    }
    return Math.min(unfinished, behind);
  }

  close(): Promise<void> {
    return this.#consumer.close();
  }

  #recent(): { current: number; readonly previous: number } {
    const period = Math.floor(this.#clock.monotonicMs() / AHEAD_MS);
    const last = this.#finished;
    if (period !== last.period)
      this.#finished = {
        period,
        current: 0,
        previous: period === last.period + 1 ? last.current : 0,
      };
    return this.#finished;
  }
}
