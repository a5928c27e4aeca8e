/**
 * The access rule of Metadata. It learns from the handler's answer whether a topic exists, and which name belongs to an
 * id. So it does not depend on the metadata image, which in a gateway is a cache that may be incomplete or out of date.
 */
import { ErrorCode, ZERO_UUID } from '@odradek/protocol';
import { CLOSE_CONNECTION } from '../../../handlers/handler.ts';
import type { Refusal } from '../../../handlers/refusals.ts';
import { Operation, ResourceType } from '../../../security/acl.ts';
import { refusedPart } from './answers.ts';
import {
  CLUSTER,
  afterwards,
  isVisibleTopic,
  type AccessCall,
  type AccessRule,
  type Fields,
  type Proceed,
  type Resource,
} from './rule.ts';

const { CREATE, DESCRIBE } = Operation;

type Topics = readonly Fields[];

/** Since this version, a topic in the response may have no name. */
const NAMELESS_SINCE = 12;
const MISSING: ReadonlySet<unknown> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.INVALID_TOPIC_EXCEPTION,
]);

/** Undefined for a topic that has only an id. */
const resourceOf = ({ name }: Fields): Resource | undefined =>
  name ? { type: ResourceType.TOPIC, name: name as string } : undefined;

/**
 * If the client asks for all topics, those that it may not describe are left out. If it names such a topic, it gets an
 * error for this topic. To create a missing topic, the client also needs CREATE, on the cluster or the topic.
 */
export const metadataOfTopics: AccessRule = {
  rights: () => [{ operation: DESCRIBE, type: ResourceType.TOPIC }],
  apply(call, request, proceed) {
    const asked = request['topics'] as Topics | null;
    if (asked !== null && (call.apiVersion > 0 || asked.length > 0))
      return ofNamedTopics(call, request, proceed);
    return afterwards(proceed(request), (answer) => ({
      ...answer,
      topics: (answer['topics'] as Topics).filter((it) => isVisibleTopic(call, it)),
    }));
  },
};

function ofNamedTopics(call: AccessCall, request: Fields, proceed: Proceed): unknown {
  const wantsCreation = call.createsTopics && request['allowAutoTopicCreation'] === true;
  const mayCreate = (topic: Resource): boolean =>
    call.mayDo(CREATE, CLUSTER) || call.mayDo(CREATE, topic);
  const creatable: Fields[] = [];
  const others: Fields[] = [];
  const refused: Fields[] = [];
  for (const part of request['topics'] as Topics) {
    const topic = resourceOf(part);
    const refusal = topic && call.refusalFor(DESCRIBE, topic);
    if (refusal !== undefined) refused.push(refusedTopic(call, part, refusal));
    else (wantsCreation && topic !== undefined && mayCreate(topic) ? creatable : others).push(part);
  }
  const checked = (answered: Fields): Fields => {
    const topic = resourceOf(answered);
    if (topic === undefined) return answered;
    const hidden = call.refusalFor(DESCRIBE, topic);
    if (hidden !== undefined) return withoutName(call, answered, hidden);
    const isWithheld = wantsCreation && MISSING.has(answered['errorCode']) && !mayCreate(topic);
    const refusal = isWithheld ? call.refusalFor(CREATE, topic) : undefined;
    return refusal === undefined ? answered : refusedTopic(call, answered, refusal);
  };
  const ask = (topics: Topics, allowAutoTopicCreation: boolean): unknown =>
    proceed({ ...request, topics, allowAutoTopicCreation });
  // In version 0 an empty list requests all topics. A request for an invalid name returns none.
  const isEmpty = creatable.length + others.length === 0;
  const answer =
    creatable.length === 0
      ? ask(isEmpty && call.apiVersion === 0 ? [NO_TOPIC] : others, false)
      : others.length === 0
        ? ask(creatable, true)
        : joined(ask(others, false), ask(creatable, true));
  return afterwards(answer, (it) => ({
    ...it,
    topics: [...(isEmpty ? [] : (it['topics'] as Topics).map(checked)), ...refused],
  }));
}

const NO_TOPIC: Fields = { name: '', topicId: ZERO_UUID };

async function joined(...pending: readonly unknown[]): Promise<unknown> {
  const answers = await Promise.all(pending);
  if (answers.includes(CLOSE_CONNECTION)) return CLOSE_CONNECTION;
  const topics = (answers as readonly Fields[]).flatMap((it) => it['topics'] as Topics);
  return { ...(answers[0] as Fields), topics };
}

const refusedTopic = (call: AccessCall, topic: Fields, refusal: Refusal): Fields =>
  refusedPart(call.response, 'topics', topic, refusal);

/** The client has asked with the id of the topic, and must not learn its name. */
const withoutName = (call: AccessCall, { topicId }: Fields, refusal: Refusal): Fields =>
  refusedTopic(call, { topicId, name: call.apiVersion >= NAMELESS_SINCE ? null : '' }, refusal);
