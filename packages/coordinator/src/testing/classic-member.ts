/**
 * A test consumer that uses the classic group protocol. The consumer sends real subscriptions and reads real
 * assignments. It reacts to responses as Kafka's clients do.
 *
 * - An eager member gives up all its partitions, and then joins the group.
 * - A cooperative member keeps its partitions when it joins. Then the member gives up the partitions that are not in
 *   its new assignment, and joins again.
 */
import { ErrorCode, Writer } from '@odradek/protocol';
import {
  readClassicAssignment,
  readClassicSubscription,
  writeClassicAssignment,
} from '../classic-groups/consumer-protocol.ts';
import type { JoinGroupReply } from '../groups/messages.ts';
import type { FakeBroker } from './fake-broker.ts';
import { TestConsumer } from './test-consumer.ts';

const TOPIC = 'words';

export class ClassicMember extends TestConsumer {
  /** Partitions of the topic "words". */
  owned: readonly number[] = [];
  readonly #broker: FakeBroker;
  readonly #isCooperative: boolean;
  #mustJoin = true;

  constructor(broker: FakeBroker, kind: 'eager' | 'cooperative' = 'eager') {
    super(broker, { rebalanceTimeoutMs: 30_000 });
    this.#broker = broker;
    this.#isCooperative = kind === 'cooperative';
  }

  /** Sends a heartbeat, or joins if necessary. Resolves when the member has its partitions. */
  async step(): Promise<ErrorCode> {
    if (!this.#mustJoin) return this.#handle(this.heartbeat());
    if (!this.#isCooperative) this.owned = [];
    this.protocols = [{ name: 'range', metadata: subscription(this.owned) }];
    const reply = await this.join();
    return reply.errorCode === ErrorCode.NONE
      ? this.#takePartitions(reply)
      : this.#handle(reply.errorCode as ErrorCode);
  }

  /** Begins anew, as a client that was restarted. */
  forget(): void {
    this.memberId = '';
    this.owned = [];
    this.#mustJoin = true;
  }

  async #takePartitions({ leader, members }: JoinGroupReply): Promise<ErrorCode> {
    const { groupId, generation: generationId, memberId, groupInstanceId } = this;
    const reply = await this.#broker.coordinator.syncGroup(
      {
        groupId,
        generationId,
        memberId,
        groupInstanceId,
        protocolType: 'consumer',
        protocolName: 'range',
        assignments: leader === memberId ? this.#assign(members) : [],
      },
      { ...this.context, apiVersion: 5 },
    );
    if (reply.errorCode !== ErrorCode.NONE) return this.#handle(reply.errorCode as ErrorCode);
    const [assigned] = readClassicAssignment(reply.assignment) ?? [];
    const partitions = assigned?.partitions ?? [];
    this.#mustJoin = this.#isCooperative && this.owned.some((it) => !partitions.includes(it));
    this.owned = partitions;
    return ErrorCode.NONE;
  }

  /** The leader leaves out partitions that another member still has. */
  #assign(members: JoinGroupReply['members']) {
    const { partitions } = this.#broker.topics.get(TOPIC)!;
    const owners = new Map<number, string>();
    for (const { memberId, metadata } of members)
      for (const { partitions: owned } of readClassicSubscription(metadata)!.owned)
        for (const partition of owned) owners.set(partition, memberId);
    return members.map(({ memberId }, index) => {
      const wanted = Array.from({ length: partitions }, (_, at) => at).filter(
        (it) => it % members.length === index && (owners.get(it) ?? memberId) === memberId,
      );
      return {
        memberId,
        assignment: writeClassicAssignment(1, [{ topic: TOPIC, partitions: wanted }]),
      };
    });
  }

  #handle(errorCode: ErrorCode): ErrorCode {
    if (errorCode === ErrorCode.REBALANCE_IN_PROGRESS) this.#mustJoin = true;
    if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID) this.forget();
    if (errorCode === ErrorCode.ILLEGAL_GENERATION) {
      this.#mustJoin = true;
      this.owned = [];
    }
    return errorCode;
  }
}

/** ConsumerProtocolSubscription v1. */
function subscription(owned: readonly number[]): Uint8Array {
  const writer = new Writer();
  writer.int16(1);
  writer.int32(1);
  writer.string(TOPIC);
  writer.int32(-1);
  writer.int32(1);
  writer.string(TOPIC);
  writer.int32(owned.length);
  for (const partition of owned) writer.int32(partition);
  return writer.finish()[0]!;
}
