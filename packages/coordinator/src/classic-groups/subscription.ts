/**
 * Finds the topics that a consumer group subscribes to, by reading its members' metadata. As long as the group
 * subscribes to a topic, the group's offsets for this topic must not expire or be deleted (KIP-211, KIP-496).
 */
import { decode, MalformedFrame } from '@odradek/protocol';
import { array, int16, message, string } from '@odradek/protocol/schema';

/**
 * The coordinator reads only metadata of this protocol type. Other clients, such as Connect, have their own formats.
 */
export const CONSUMER_PROTOCOL_TYPE = 'consumer';

/** ConsumerProtocolSubscription. Every later version begins with the fields of version 0. */
const consumerProtocolSubscription = /*@__PURE__*/ message(
  { name: 'ConsumerProtocolSubscription', versions: [0, 0] },
  () => ({
    version: int16(),
    topics: array(string()),
  }),
);

/** Returns undefined if the metadata of a member cannot be read. The topics are then unknown, which is not an error. */
export function subscribedTopics(
  memberMetadata: Iterable<Uint8Array>,
): ReadonlySet<string> | undefined {
  const topics = new Set<string>();
  try {
    for (const bytes of memberMetadata) {
      const subscription = decode(consumerProtocolSubscription, 0, bytes);
      if (subscription.version < 0) return undefined;
      for (const topic of subscription.topics) topics.add(topic);
    }
  } catch (error) {
    if (error instanceof MalformedFrame) return undefined;
    throw error;
  }
  return topics;
}
