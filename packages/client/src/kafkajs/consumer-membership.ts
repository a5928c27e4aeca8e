/**
 * Part of the KafkaJS-compatible consumer. Tracks whether the consumer is currently a member of its group, and reports
 * joins and rebalances to the application.
 */
import type { AbortSignalLike } from '@odradek/ports';
import type { Consumer } from '../consumer/consumer.ts';
import { groupByTopic } from '../consumer/topic-partition.ts';
import { consumerEvents } from './constants.ts';
import type { RunOptions } from './run-options.ts';

export class ConsumerMembership<B extends Uint8Array> {
  readonly #options: RunOptions<B>;
  /** Called before the event GROUP_JOIN is emitted. */
  readonly #onJoined: (topicsNotSubscribed: readonly string[]) => void;
  /**
   * Grows by one with each assignment of partitions, so that the consumer can recognize records that it fetched under
   * an earlier assignment. The offsets of such records can no longer be marked as processed (KafkaJS's `resolveOffset`)
   * or committed.
   */
  assignmentId = 0;
  isStable = false;

  constructor(options: RunOptions<B>, onJoined: (topicsNotSubscribed: readonly string[]) => void) {
    this.#options = options;
    this.#onJoined = onJoined;
  }

  /** Resolves when the consumer first joins the group, or when `stopping` aborts. Rejects if joining fails. */
  waitForJoin(consumer: Consumer, stopping: AbortSignalLike): Promise<void> {
    const { host, emitter, logger, groupId } = this.#options;
    let sinceMs = host.clock.monotonicMs();
    return new Promise((resolve, reject) => {
      stopping.addEventListener('abort', () => resolve());
      consumer.membership!.subscribe((snapshot) => {
        if (snapshot.hasTag('failed')) reject(snapshot.context.error);
        const isStable = snapshot.hasTag('stable');
        if (isStable === this.isStable) return;
        this.isStable = isStable;
        if (isStable) {
          this.assignmentId += 1;
          this.#assigned(consumer, Math.round(host.clock.monotonicMs() - sinceMs));
          resolve();
        } else if (snapshot.hasTag('rebalancing')) {
          sinceMs = host.clock.monotonicMs();
          const { memberId } = consumer;
          logger.warn('The group is rebalancing, re-joining', { groupId, memberId });
          emitter.emit(consumerEvents.REBALANCING, { groupId, memberId });
        }
      });
    });
  }

  #assigned(consumer: Consumer, duration: number): void {
    const { emitter, logger, groupId } = this.#options;
    const topics = this.#options.topics();
    const { memberId, generation, leaderId, protocol } = consumer.joined!;
    const assigned = groupByTopic(consumer.assignment);
    const topicsNotSubscribed = [...assigned.keys()].filter((topic) => !topics.includes(topic));
    if (topicsNotSubscribed.length > 0) {
      const payload = {
        groupId,
        generationId: generation,
        memberId,
        assignedTopics: [...assigned.keys()],
        topicsSubscribed: [...topics],
        topicsNotSubscribed,
      };
      emitter.emit(consumerEvents.RECEIVED_UNSUBSCRIBED_TOPICS, payload);
      logger.warn('Consumer group received unsubscribed topics', payload);
    }
    this.#onJoined(topicsNotSubscribed);
    const payload = {
      groupId,
      memberId,
      leaderId,
      isLeader: leaderId === memberId,
      memberAssignment: Object.fromEntries(
        [...assigned].filter(([topic]) => topics.includes(topic)),
      ),
      groupProtocol: protocol,
      duration,
    };
    emitter.emit(consumerEvents.GROUP_JOIN, payload);
    logger.info('Consumer has joined the group', payload);
  }
}
