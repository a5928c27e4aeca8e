/**
 * Represents a single transaction. An application sends messages and consumer group offsets through it, and then
 * commits or aborts it.
 */
import { checkOptions } from '@odradek/ports/options';
import { ErrorCode } from '@odradek/protocol';
import type { CompressionName } from '@odradek/protocol';
import { asTopic, toRecord } from '../bus/outgoing.ts';
import type { OutgoingMessage } from '../bus/outgoing.ts';
import type { Topic } from '../bus/topic.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { NO_MEMBER } from '../consumer/group-coordinator.ts';
import type { MemberIdentity, OffsetToCommit } from '../consumer/group-coordinator.ts';
import { noteSettings } from '../cluster/described-topics.ts';
import { BrokerError, ClientClosed, CommitFailed, asError, check } from '../errors/errors.ts';
import type { Identity } from '../producer/producer.machine.ts';
import { RECORD_OPTIONS, type ProducerRecord } from '../producer/producer-options.ts';
import type { RecordMetadata } from '../producer/sinks.ts';
import { withRetries } from '../errors/retry.ts';
import type { TransactionalId } from './transactional-id.ts';
import type { TransactionWriter } from './transaction-writer.ts';

/** The group has a newer generation, and other members own the partitions. */
const OUTDATED: ReadonlySet<number> = new Set([
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.FENCED_INSTANCE_ID,
]);

/**
 * Messages and offsets that take effect together, or not at all. `Transactions.begin` and `Transactions.run` create
 * transactions.
 */
export class Transaction {
  readonly #cluster: Cluster;
  readonly #id: TransactionalId;
  readonly #producer: Identity;
  readonly #writer: TransactionWriter;
  readonly #end: (isCommit: boolean) => Promise<void>;
  #isActive = true;

  constructor(
    cluster: Cluster,
    id: TransactionalId,
    producer: Identity,
    writer: TransactionWriter,
    end: (isCommit: boolean) => Promise<void>,
  ) {
    this.#cluster = cluster;
    this.#id = id;
    this.#producer = producer;
    this.#writer = writer;
    this.#end = end;
  }

  /** False after `commit` or `abort` was called. */
  get isActive(): boolean {
    return this.#isActive;
  }

  /**
   * Sends a message as part of the transaction. The message takes effect when the transaction is committed.
   *
   * Resolves when the message is written. You need not await this promise: if a message cannot be written, `commit`
   * rejects, too.
   */
  send<K, V>(
    to: Topic<K, V, unknown, unknown> | string,
    message: OutgoingMessage<NoInfer<K>, NoInfer<V>>,
  ): Promise<RecordMetadata> {
    const sent = this.#send(to, message);
    sent.catch((error: unknown) => this.#writer.fail(asError(error)));
    return sent;
  }

  async #send<K, V>(
    to: Topic<K, V, unknown, unknown> | string,
    message: OutgoingMessage<NoInfer<K>, NoInfer<V>>,
  ): Promise<RecordMetadata> {
    const topic = asTopic<K, V>(to);
    const record = toRecord(topic, message);
    noteSettings(this.#cluster, topic);
    return this.sendRecord(topic.name, record instanceof Promise ? await record : record);
  }

  /** The same as `send` for a record whose key and value are bytes. */
  sendRecord(
    topic: string,
    record: ProducerRecord,
    compression?: CompressionName,
  ): Promise<RecordMetadata> {
    this.#mustBeActive();
    // A mistake throws at once, as above. A rejection that nobody awaits would let the transaction commit without the record.
    checkOptions('a record', record, RECORD_OPTIONS);
    return this.#writer.send(topic, record, compression);
  }

  /**
   * Commits offsets of a consumer group as part of the transaction.
   *
   * @param member - the group member for which the offsets are committed. If the group has given the partitions of this
   * member to other members, the call rejects with CommitFailed (KIP-447).
   */
  async commitOffsets(
    groupId: string,
    offsets: readonly OffsetToCommit[],
    member: MemberIdentity = NO_MEMBER,
  ): Promise<void> {
    this.#mustBeActive();
    if (offsets.length === 0) return;
    const { host, retry } = this.#cluster;
    const { apis, id } = this.#id;
    this.#writer.hasBegun = true;
    if (!apis.bumpsEpoch) await this.#id.addGroup(this.#producer, groupId);
    const byTopic = new Map<string, OffsetToCommit[]>();
    for (const each of offsets) byTopic.set(each.topic, [...(byTopic.get(each.topic) ?? []), each]);
    const coordinator = this.#id.coordinatorOf(groupId);
    await withRetries(host, retry, async () => {
      const { topics } = await coordinator.ask(apis.txnOffsetCommit, {
        transactionalId: id,
        groupId,
        ...this.#producer,
        generationId: member.generation,
        memberId: member.memberId,
        groupInstanceId: member.instanceId,
        topics: [...byTopic].map(([name, of]) => ({
          name,
          partitions: of.map(({ partition, offset, leaderEpoch = -1, metadata = '' }) => ({
            partitionIndex: partition,
            committedOffset: offset,
            committedLeaderEpoch: leaderEpoch,
            committedMetadata: metadata,
          })),
        })),
      });
      for (const { name: topic, partitions } of topics)
        for (const { partitionIndex: partition, errorCode } of partitions) {
          coordinator.check(OUTDATED.has(errorCode) ? 0 : errorCode, 'TxnOffsetCommit');
          if (OUTDATED.has(errorCode))
            throw new CommitFailed(
              `${topic}-${partition}: group ${groupId} assigned the partition to another member before the commit`,
              { cause: new BrokerError(errorCode, { topic, partition }) },
            );
          check(errorCode, { topic, partition });
        }
    });
  }

  /**
   * Resolves when the transaction is committed. All of its messages and offsets take effect.
   *
   * If a message could not be written, the transaction is aborted, and `commit` rejects with the reason.
   *
   * @throws OutcomeUnknown if the coordinator does not answer in time. The transaction is either committed or aborted
   * as a whole. The next transaction with this id waits until the outcome is known.
   */
  async commit(): Promise<void> {
    this.#mustBeActive();
    this.#isActive = false;
    try {
      await this.#writer.flush();
    } catch (error) {
      await this.#end(false);
      throw error;
    }
    await this.#end(true);
  }

  /** Discards all messages and offsets of the transaction. */
  async abort(): Promise<void> {
    this.#mustBeActive();
    this.#isActive = false;
    await this.#writer.stop();
    await this.#end(false);
  }

  #mustBeActive(): void {
    if (!this.#isActive) throw new ClientClosed('the transaction has ended: begin a new one');
  }
}
