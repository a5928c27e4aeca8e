/**
 * Defines the access rules for the APIs that describe, create and delete topics. The rules hide a topic from clients
 * that do not have the right to describe it.
 */
import { ErrorCode, ZERO_UUID, type Uuid } from '@odradek/protocol';
import type { Refusal } from '../../handlers/refusals.ts';
import { Operation, ResourceType } from '../acl.ts';
import { emptyAnswer, refusedPart } from './answers.ts';
import {
  CLUSTER,
  afterwards,
  topicOf,
  type AccessCall,
  type AccessRule,
  type Fields,
  type List,
  type Resource,
  type ResourceOf,
} from './rule.ts';

const { TOPIC } = ResourceType;
const describing = { operation: Operation.DESCRIBE, type: TOPIC };

const mayDescribe = (call: AccessCall, name: string): boolean =>
  call.mayDo(Operation.DESCRIBE, { type: TOPIC, name });

/** Since this version of Metadata the client chooses whether missing topics are created. Older versions create them. */
const CREATION_IS_CHOSEN_SINCE = 4;

const isRequestForAll = ({ topics }: Fields, { apiVersion }: AccessCall): boolean =>
  topics === null || (apiVersion === 0 && (topics as List).length === 0);

/**
 * Metadata: if the client asks for all topics, those that it may not describe are left out. If it names such a topic,
 * it gets an error for this topic. To create a missing topic, the client also needs CREATE, on the cluster or the
 * topic.
 */
export const metadataOfTopics: AccessRule = {
  rights: () => [describing],
  apply(call, request, proceed) {
    if (isRequestForAll(request, call))
      return afterwards(proceed(request), (answer) => ({
        ...answer,
        topics: (answer['topics'] as readonly { readonly name: string }[]).filter(({ name }) =>
          mayDescribe(call, name),
        ),
      }));
    const allowed: unknown[] = [];
    const refused: Fields[] = [];
    for (const part of request['topics'] as List) {
      const topic = topicOf(part, call, request);
      const refusal =
        typeof topic !== 'object'
          ? undefined
          : (call.refusalFor(Operation.DESCRIBE, topic) ?? creationRefusal(call, request, topic));
      if (refusal === undefined) allowed.push(part);
      else refused.push(refusedPart(call.response, 'topics', part, refusal));
    }
    if (refused.length === 0) return proceed(request);
    // In version 0 an empty list requests all topics. A request for an invalid name returns none.
    const topics = allowed.length > 0 ? allowed : call.apiVersion === 0 ? [NO_TOPIC] : [];
    return afterwards(proceed({ ...request, topics }), (answer) => ({
      ...answer,
      topics: allowed.length > 0 ? [...(answer['topics'] as List), ...refused] : refused,
    }));
  },
};

const NO_TOPIC: { readonly name: string; readonly topicId: Uuid } = {
  name: '',
  topicId: ZERO_UUID,
};

const creationRefusal = (
  call: AccessCall,
  request: Fields,
  topic: Resource,
): Refusal | undefined => {
  const isCreation =
    !call.image.topics.has(topic.name) &&
    call.createsTopics &&
    (call.apiVersion < CREATION_IS_CHOSEN_SINCE || request['allowAutoTopicCreation'] === true);
  return isCreation && !call.mayDo(Operation.CREATE, CLUSTER)
    ? call.refusalFor(Operation.CREATE, topic)
    : undefined;
};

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
