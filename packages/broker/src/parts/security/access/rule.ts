/**
 * Defines the interface `AccessRule`, and functions that combine such rules. A rule authorizes a request before the
 * API's handler sees it. If the request has several parts, for example one per topic, the rule forwards only the
 * authorized parts to the handler, and answers the others with an error. table.ts lists the rules of all APIs.
 */
import { ErrorCode, ZERO_UUID, type Message, type Uuid } from '@odradek/protocol';
import { CLOSE_CONNECTION } from '../../../handlers/handler.ts';
import type { Refusal } from '../../../handlers/refusals.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import { CLUSTER_NAME, Operation, ResourceType } from '../../../security/acl.ts';

export type Fields = Readonly<Record<string, unknown>>;
export type List = readonly unknown[];

export interface Resource {
  readonly type: ResourceType;
  readonly name: string;
}

export interface Right {
  readonly operation: Operation;
  readonly type: ResourceType;
}

/** One request of a client. */
export interface AccessCall {
  readonly response: Message;
  readonly apiVersion: number;
  readonly image: Pick<MetadataImage, 'topics' | 'topicsById'>;
  /** Whether Metadata requests create missing topics. */
  readonly createsTopics: boolean;
  /** Undefined if the client has the right. Otherwise the refusal is also written to the audit log. */
  refusalFor(operation: Operation, resource: Resource): Refusal | undefined;
  /**
   * Whether the client has the right. Nothing is written to the audit log: the method is for filters and for
   * alternative rights.
   */
  mayDo(operation: Operation, resource: Resource): boolean;
  /** Whether the client has the right for at least one resource of this type. */
  mayDoSomewhere(operation: Operation, type: ResourceType): boolean;
}

export type Proceed = (request: Fields) => unknown;

export interface AccessRule {
  /** These rights together are enough for the API. Other rights may be enough, too. */
  readonly rights: (apiVersion: number) => readonly Right[];
  readonly apply: (call: AccessCall, request: Fields, proceed: Proceed) => unknown;
}

export const CLUSTER: Resource = { type: ResourceType.CLUSTER, name: CLUSTER_NAME };

const ERRORS: Readonly<Record<ResourceType, ErrorCode>> = {
  [ResourceType.TOPIC]: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  [ResourceType.GROUP]: ErrorCode.GROUP_AUTHORIZATION_FAILED,
  [ResourceType.CLUSTER]: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  [ResourceType.TRANSACTIONAL_ID]: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  [ResourceType.DELEGATION_TOKEN]: ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED,
  [ResourceType.USER]: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
};

export const errorFor = (type: ResourceType): ErrorCode => ERRORS[type];

/**
 * Calls `then` with the answer of a handler: at once, or when the promise of the handler resolves. If the handler
 * closes the connection, there is no answer.
 */
export const afterwards = (answer: unknown, then: (answer: Fields) => unknown): unknown => {
  if (answer instanceof Promise) return answer.then((it) => afterwards(it, then));
  return answer === CLOSE_CONNECTION ? answer : then(answer as Fields);
};

/** A rule that needs no right, and only removes from the answer what the client may not see. */
export const onAnswer = (change: (call: AccessCall, answer: Fields) => Fields): AccessRule => ({
  rights: () => [],
  apply: (call, request, proceed) => afterwards(proceed(request), (it) => change(call, it)),
});

/** Applies several rules. Each one gets the part of the request that the previous one has passed on. */
export const inOrder = (...rules: readonly AccessRule[]): AccessRule => ({
  rights: (version) => rules.flatMap((it) => it.rights(version)),
  apply: (call, request, proceed) =>
    rules.reduceRight<Proceed>(
      (next, rule) => (asked) => rule.apply(call, asked, next),
      proceed,
    )(request),
});

/** For APIs whose older versions need another rule. */
export const sinceVersion = (version: number, newer: AccessRule, older: AccessRule): AccessRule => {
  const ruleOf = (apiVersion: number): AccessRule => (apiVersion >= version ? newer : older);
  return {
    rights: (apiVersion) => ruleOf(apiVersion).rights(apiVersion),
    apply: (call, request, proceed) => ruleOf(call.apiVersion).apply(call, request, proceed),
  };
};

/**
 * The resource that a part of a request names. If the result is an error code, it is the answer to the part. If it is
 * undefined, no further right is needed, for example because the handler refuses the part.
 */
export type ResourceOf = (
  part: unknown,
  call: Pick<AccessCall, 'image' | 'mayDo'>,
  request: Fields,
) => Resource | ErrorCode | undefined;

/**
 * A part names a topic by its name, or by its topic id if the name is empty. If this broker does not know the id, the
 * client gets an error at once. The handler must not see such a part: the controller may already know the new topic,
 * but the rights for it were not checked.
 */
export const topicOf: ResourceOf = (part, { image }) => {
  const { name, topic, topicName, topicId } = (
    typeof part === 'string' ? { name: part } : part
  ) as {
    readonly name?: string | null;
    readonly topic?: string;
    readonly topicName?: string;
    readonly topicId?: Uuid;
  };
  const written = name || topic || topicName;
  if (written) return { type: ResourceType.TOPIC, name: written };
  if (topicId === undefined || topicId === ZERO_UUID) return undefined;
  const known = image.topicsById.get(topicId);
  return known === undefined
    ? ErrorCode.UNKNOWN_TOPIC_ID
    : { type: ResourceType.TOPIC, name: known.name };
};

/** Whether the client may see a topic of an answer. A topic whose id is unknown is hidden. */
export const isVisibleTopic = (call: AccessCall, answered: unknown): boolean => {
  const topic = topicOf(answered, call, {});
  return typeof topic === 'object' && call.mayDo(Operation.DESCRIBE, topic);
};
