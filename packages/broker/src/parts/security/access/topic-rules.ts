/**
 * Defines the access rules for DescribeTopicPartitions, CreateTopics and DeleteTopics. The rules hide a topic from clients
 * that do not have the right to describe it.
 */
import { ErrorCode } from '@odradek/protocol';
import { Operation, ResourceType } from '../../../security/acl.ts';
import { emptyAnswer, refusedPart } from './answers.ts';
import {
  afterwards,
  topicOf,
  type AccessCall,
  type AccessRule,
  type Fields,
  type List,
  type ResourceOf,
} from './rule.ts';

const { TOPIC } = ResourceType;
const describing = { operation: Operation.DESCRIBE, type: TOPIC };

const mayDescribe = (call: AccessCall, name: string): boolean =>
  call.mayDo(Operation.DESCRIBE, { type: TOPIC, name });

interface Cursor {
  readonly topicName: string;
  readonly partitionIndex: number;
}

/**
 * DescribeTopicPartitions: the handler gets only names that the client may describe, even if the client asked for all
 * topics. So neither the size of a page nor the cursor of the next page depends on hidden topics.
 */
export const pagesOfTopics: AccessRule = {
  rights: () => [describing],
  apply(call, request, proceed) {
    const asked = (request['topics'] as readonly { readonly name: string }[]).map((it) => it.name);
    const isForAll = asked.length === 0;
    const cursor = request['cursor'] as Cursor | null;
    const names = (isForAll ? [...call.image.topics.keys()] : asked).filter(
      (it) => cursor === null || it >= cursor.topicName,
    );
    const allowed: { readonly name: string }[] = [];
    const refused: Fields[] = [];
    for (const name of names) {
      const refusal = isForAll
        ? undefined
        : call.refusalFor(Operation.DESCRIBE, { type: TOPIC, name });
      if (refusal !== undefined) refused.push(refusedPart(call.response, 'topics', name, refusal));
      else if (!isForAll || mayDescribe(call, name)) allowed.push({ name });
    }
    const isAtCursor = allowed.some((it) => it.name === cursor?.topicName);
    const answer =
      allowed.length === 0
        ? emptyAnswer(call.response)
        : proceed({ ...request, topics: allowed, cursor: isAtCursor ? cursor : null });
    return afterwards(answer, (it) => ({
      ...it,
      topics: [...(it['topics'] as List), ...refused],
    }));
  },
};

/** CreateTopics: the response contains the configuration of a new topic only for clients with DESCRIBE_CONFIGS. */
export const withVisibleConfigs: AccessRule = {
  rights: () => [],
  apply: (call, request, proceed) =>
    afterwards(proceed(request), (answer) => ({
      ...answer,
      topics: (answer['topics'] as readonly Fields[]).map((it) =>
        it['errorCode'] !== ErrorCode.NONE ||
        call.mayDo(Operation.DESCRIBE_CONFIGS, { type: TOPIC, name: it['name'] as string })
          ? it
          : { ...it, ...HIDDEN_CONFIGS },
      ),
    })),
};

const HIDDEN_CONFIGS = {
  topicConfigErrorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  numPartitions: -1,
  replicationFactor: -1,
  configs: [],
};

/** DeleteTopics: for a missing topic, a client with DESCRIBE gets the error "unknown topic", even without DELETE. */
export const deletedTopicOf: ResourceOf = (part, call, request) => {
  const topic = topicOf(part, call, request);
  if (typeof topic !== 'object' || call.image.topics.has(topic.name)) return topic;
  return !call.mayDo(Operation.DELETE, topic) && call.mayDo(Operation.DESCRIBE, topic)
    ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    : topic;
};
