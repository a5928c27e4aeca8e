/**
 * Encodes and decodes the subscriptions and assignments of the classic group protocol (ConsumerProtocolSubscription and
 * ConsumerProtocolAssignment). The coordinator needs to understand these formats in two cases:
 *
 * - A group that uses the new protocol (KIP-848) also has classic members.
 * - A topic is paused because it is moving to another cluster. The coordinator then removes the topic from the
 *   assignments of classic groups.
 */
import { decode, MalformedFrame, write } from '@odradek/protocol';
import { array, bytes, int32, message, string } from '@odradek/protocol/schema';
import { versionedBy } from '../shards/versioned.ts';

export interface NamedPartitions {
  readonly topic: string;
  readonly partitions: readonly number[];
}

export interface ClassicSubscription {
  readonly version: number;
  readonly topics: readonly string[];
  readonly owned: readonly NamedPartitions[];
  readonly rackId: string | null;
}

const VERSION_MAX = 3;
const VERSION_BYTES = 2;

const namedPartitions = () => ({ topic: string(), partitions: array(int32()) });

const subscriptionMessage = /*@__PURE__*/ message(
  { name: 'ConsumerProtocolSubscription', versions: [0, VERSION_MAX] },
  () => ({
    topics: array(string()),
    userData: bytes({ nullable: true, default: null }),
    ownedPartitions: array(namedPartitions(), { since: 1 }),
    generationId: int32({ since: 2, default: -1 }),
    rackId: string({ since: 3, nullable: true, default: null }),
  }),
);

const assignmentMessage = /*@__PURE__*/ message(
  { name: 'ConsumerProtocolAssignment', versions: [0, VERSION_MAX] },
  () => ({
    assignedPartitions: array(namedPartitions()),
    userData: bytes({ nullable: true, default: null }),
  }),
);

/** Later versions only add fields, so they are read like the last known one. */
const versionOf = (encoded: Uint8Array): number =>
  encoded.length < VERSION_BYTES ? -1 : Math.min((encoded[0]! << 8) | encoded[1]!, VERSION_MAX);

/** Returns undefined if the bytes are not a subscription. */
export function readClassicSubscription(encoded: Uint8Array): ClassicSubscription | undefined {
  const version = versionOf(encoded);
  // KafkaJS names version 1, but leaves out the owned partitions. So an older version is tried when bytes are missing.
  for (let tried = version; tried >= 0; tried--)
    try {
      const found = decode(subscriptionMessage, tried, encoded.subarray(VERSION_BYTES));
      const { topics, ownedPartitions: owned, rackId } = found;
      return { version, topics, owned, rackId: rackId || null };
    } catch (error) {
      if (!(error instanceof MalformedFrame)) throw error;
    }
  return undefined;
}

export const writeClassicAssignment = (
  version: number,
  assignedPartitions: readonly NamedPartitions[],
): Uint8Array =>
  versionedBy(version, (writer) =>
    write(assignmentMessage, version, { assignedPartitions }, writer),
  );

/**
 * Returns undefined if the bytes are not an assignment, or if the assignor of the client has added data of its own,
 * which the coordinator could not keep.
 */
export function readClassicAssignment(encoded: Uint8Array): readonly NamedPartitions[] | undefined {
  if (encoded.length === 0) return [];
  try {
    const version = Math.max(versionOf(encoded), 0);
    const found = decode(assignmentMessage, version, encoded.subarray(VERSION_BYTES));
    return (found.userData?.length ?? 0) === 0 ? found.assignedPartitions : undefined;
  } catch (error) {
    if (error instanceof MalformedFrame) return undefined;
    throw error;
  }
}

/** Removes topics from an assignment. An assignment that cannot be read stays as it is. */
export function withoutTopics(
  encoded: Uint8Array,
  isRemoved: (topic: string) => boolean,
): Uint8Array {
  const assigned = readClassicAssignment(encoded);
  return assigned?.some(({ topic }) => isRemoved(topic))
    ? writeClassicAssignment(
        versionOf(encoded),
        assigned.filter(({ topic }) => !isRemoved(topic)),
      )
    : encoded;
}
