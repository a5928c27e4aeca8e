/**
 * Encodes and decodes Kafka's ConsumerProtocolSubscription and ConsumerProtocolAssignment. In a classic group, each
 * member sends its subscription to the group leader, which computes the assignments and sends them back. The
 * coordinator only forwards these messages.
 */
import { joined } from '@odradek/ports/joined';
import { MalformedFrame, decode, encode } from '@odradek/protocol';
import { array, bytes, int16, int32, message, string } from '@odradek/protocol/schema';
import { groupByTopic } from './topic-partition.ts';
import type { TopicPartition } from './topic-partition.ts';

const SUBSCRIPTION_VERSION = 3;
const ASSIGNMENT_VERSION = 3;

const topicPartitions = () => ({ topic: string(), partitions: array(int32()) });

/**
 * Version 1 adds owned partitions (KIP-429), 2 their generation (KIP-792), 3 the rack (KIP-881). Readers of an older
 * version ignore the rest.
 */
const subscriptionMessage = /*@__PURE__*/ message(
  { name: 'ConsumerProtocolSubscription', versions: [0, SUBSCRIPTION_VERSION] },
  () => ({
    topics: array(string()),
    userData: bytes({ nullable: true, default: null }),
    ownedPartitions: array(topicPartitions(), { since: 1 }),
    generationId: int32({ since: 2, default: -1 }),
    rackId: string({ since: 3, nullable: true, default: null }),
  }),
);

const assignmentMessage = /*@__PURE__*/ message(
  { name: 'ConsumerProtocolAssignment', versions: [0, 0] },
  () => ({
    assignedPartitions: array(topicPartitions()),
    userData: bytes({ nullable: true, default: null }),
  }),
);

const versionMessage = /*@__PURE__*/ message(
  { name: 'ConsumerProtocol', versions: [0, 0] },
  () => ({
    version: int16(),
  }),
);

const VERSION_BYTES = 2;

export interface Subscription {
  readonly topics: readonly string[];
  readonly userData: Uint8Array | null;
  readonly owned: readonly TopicPartition[];
  readonly generation: number;
  /** The rack of the member (KIP-881). The built-in assignors ignore it. */
  readonly rackId: string | null;
}

export const encodeSubscription = (subscription: Subscription): Uint8Array =>
  joined([
    ...encode(versionMessage, 0, { version: SUBSCRIPTION_VERSION }),
    ...encode(subscriptionMessage, SUBSCRIPTION_VERSION, {
      topics: subscription.topics,
      userData: subscription.userData,
      ownedPartitions: toTopics(subscription.owned),
      generationId: subscription.generation,
      rackId: subscription.rackId,
    }),
  ]);

/**
 * KafkaJS names version 1, but leaves out the owned partitions. So an older version is tried when a message is too
 * short. Throws MalformedFrame.
 */
export function decodeSubscription(encoded: Uint8Array): Subscription {
  const bytesBehind = encoded.subarray(VERSION_BYTES);
  for (let version = Math.min(versionOf(encoded), SUBSCRIPTION_VERSION); ; version -= 1) {
    try {
      const body = decode(subscriptionMessage, version, bytesBehind);
      const { topics, userData, generationId: generation, rackId } = body;
      return { topics, userData, owned: fromTopics(body.ownedPartitions), generation, rackId };
    } catch (error) {
      if (version === 0 || !(error instanceof MalformedFrame)) throw error;
    }
  }
}

export const encodeAssignment = (
  partitions: readonly TopicPartition[],
  userData: Uint8Array | null = null,
): Uint8Array =>
  joined([
    ...encode(versionMessage, 0, { version: ASSIGNMENT_VERSION }),
    ...encode(assignmentMessage, 0, { assignedPartitions: toTopics(partitions), userData }),
  ]);

/** An empty message means no partitions. */
export function decodeAssignment(encoded: Uint8Array): readonly TopicPartition[] {
  if (encoded.length === 0) return [];
  return fromTopics(
    decode(assignmentMessage, 0, encoded.subarray(VERSION_BYTES)).assignedPartitions,
  );
}

export const userDataOfAssignment = (encoded: Uint8Array): Uint8Array | null =>
  decode(assignmentMessage, 0, encoded.subarray(VERSION_BYTES)).userData;

const versionOf = (encoded: Uint8Array): number =>
  Math.max(0, decode(versionMessage, 0, encoded.subarray(0, VERSION_BYTES)).version);

const toTopics = (partitions: readonly TopicPartition[]) =>
  [...groupByTopic(partitions)].map(([topic, list]) => ({ topic, partitions: list }));

const fromTopics = (
  topics: readonly { readonly topic: string; readonly partitions: readonly number[] }[],
): readonly TopicPartition[] =>
  topics.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })));
