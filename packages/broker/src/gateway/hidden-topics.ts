/**
 * A gateway that forwards logins leaves the decision about rights to its cluster. But it answers some requests from its
 * own metadata, for example with "unknown partition" or "wrong leader epoch". Such errors would tell a user without
 * rights which topics exist. So before the gateway sends one, it asks the cluster whether the user may describe the
 * topic.
 */
import { ErrorCode, ZERO_UUID, type MetadataResponse } from '@odradek/protocol';
import { metadata } from '../handlers/03-metadata.ts';
import { LEADER_ERRORS, hasError } from './answer-errors.ts';
import type { Call, Forwarder } from './forwarder.ts';
import { keyOf } from './known-cluster.ts';
import { NO_LEADER } from './queues/share-member.ts';
import type { Fields } from '../parts/security/index.ts';

const METADATA_VERSION = 12;

/** `answer` has a list of topics, each with a list of partitions. `forwarder` uses the login of the client. */
export function withoutHiddenTopics(
  forwarder: Forwarder,
  { context }: Call,
  answer: Fields,
): unknown {
  // A Produce request with acks=0 has no response.
  if (typeof answer !== 'object') return answer;
  const list = 'responses' in answer ? 'responses' : 'topics';
  const topics = answer[list] as readonly Fields[];
  const asked = topics.flatMap((topic) => {
    const key = keyOf(topic);
    return 'name' in key && hasError(topic, LEADER_ERRORS) ? { ...key, topicId: ZERO_UUID } : [];
  });
  if (asked.length === 0) return answer;
  const question = {
    api: metadata,
    request: { topics: asked, allowAutoTopicCreation: false },
    context: { ...context, apiVersion: METADATA_VERSION },
  };
  return forwarder.toAny(question).then((reply) => {
    const { brokers, topics: described } = reply as unknown as MetadataResponse;
    const hidden = new Set(
      described
        .filter((it) => it.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
        .map((it) => it.name),
    );
    const shown = (topic: Fields): Fields => {
      const key = keyOf(topic);
      if (!('name' in key)) return topic;
      // Without brokers the cluster has not answered.
      if (brokers.length === 0) return withError(topic, ErrorCode.NOT_LEADER_OR_FOLLOWER);
      return hidden.has(key.name) ? withError(topic, ErrorCode.TOPIC_AUTHORIZATION_FAILED) : topic;
    };
    return { ...answer, [list]: topics.map(shown), nodeEndpoints: [] };
  });
}

/** Replaces the errors that depend on the gateway's metadata. */
function withError(topic: Fields, errorCode: ErrorCode): Fields {
  const list = 'partitionResponses' in topic ? 'partitionResponses' : 'partitions';
  return {
    ...topic,
    [list]: (topic[list] as readonly Fields[]).map((it) =>
      LEADER_ERRORS.has(it['errorCode'] as number)
        ? { ...it, errorCode, errorMessage: null, currentLeader: NO_LEADER }
        : it,
    ),
  };
}
