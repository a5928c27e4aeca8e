/**
 * Authorization rules that many APIs share. Some rules check the client's access once for the whole request. Others
 * check it for each part of the request, such as each topic.
 */
import { ErrorCode } from '@odradek/protocol';
import { CLOSE_CONNECTION } from '../../../handlers/handler.ts';
import type { Refusal } from '../../../handlers/refusals.ts';
import type { Operation, ResourceType } from '../../../security/acl.ts';
import { emptyAnswer, refusedPart, refusedRequest, withRefusedParts } from './answers.ts';
import {
  CLUSTER,
  afterwards,
  type AccessCall,
  type AccessRule,
  type Fields,
  type List,
  type Resource,
  type ResourceOf,
} from './rule.ts';

/** Every client may use the API. */
export const open: AccessRule = {
  rights: () => [],
  apply: (_call, request, proceed) => proceed(request),
};

/** A produce request with acks=0 has no response. So the broker reports the refusal by closing the connection. */
const refuseRequest = (call: AccessCall, request: Fields, refusal: Refusal): unknown =>
  request['acks'] === 0 ? CLOSE_CONNECTION : refusedRequest(call, request, refusal);

export interface ClusterOptions {
  /** Another right that is enough, too. */
  readonly or?: Operation;
  /** A refusal also has an error for each part of the request. */
  readonly refusesParts?: true;
}

/** The whole request needs a right on the cluster. */
export const onCluster = (
  operation: Operation,
  { or, refusesParts }: ClusterOptions = {},
): AccessRule => ({
  rights: () => [{ operation, type: CLUSTER.type }],
  apply(call, request, proceed) {
    if (or !== undefined && call.mayDo(or, CLUSTER)) return proceed(request);
    const refusal = call.refusalFor(operation, CLUSTER);
    if (refusal === undefined) return proceed(request);
    return refusesParts
      ? withRefusedParts(call, request, refusal)
      : refusedRequest(call, request, refusal);
  },
});

/** The whole request needs a right on the resource that a field names. For null no right is needed. */
export const onNamed = (
  operation: Operation,
  type: ResourceType,
  field: string,
  resourceOf: ResourceOf = (name) => ({ type, name: name as string }),
): AccessRule => ({
  rights: () => [{ operation, type }],
  apply(call, request, proceed) {
    const name = request[field];
    const resource = name === null ? undefined : resourceOf(name, call, request);
    if (typeof resource !== 'object') return proceed(request);
    const refusal = call.refusalFor(operation, resource);
    return refusal === undefined ? proceed(request) : refuseRequest(call, request, refusal);
  },
});

/** The whole request needs the right on the resource of each part. */
export const onEach = (
  operation: Operation,
  type: ResourceType,
  list: string,
  resourceOf: (part: never) => Resource,
): AccessRule => ({
  rights: () => [{ operation, type }],
  apply(call, request, proceed) {
    for (const part of request[list] as List) {
      const refusal = call.refusalFor(operation, resourceOf(part as never));
      if (refusal !== undefined) return refuseRequest(call, request, refusal);
    }
    return proceed(request);
  },
});

/** The order of the answers where a request has allowed and refused parts. */
export type AnswerOrder = 'allowed first' | 'refused first' | 'as requested';

export interface PartsOptions {
  readonly operation: Operation;
  readonly type: ResourceType;
  /** The names of the lists that contain the parts in the request and their answers in the response. */
  readonly parts: readonly [asked: string, answered: string];
  readonly resourceOf: ResourceOf;
  /** This right on the cluster is enough for all parts. */
  readonly orOnCluster?: Operation;
  readonly order?: AnswerOrder;
  /** If one part is refused, no other is attempted. */
  readonly isAtomic?: boolean;
}

/** Each part of the request needs a right. The handler gets the allowed parts. */
export const onParts = (options: PartsOptions): AccessRule => ({
  rights: () => [{ operation: options.operation, type: options.type }],
  apply(call, request, proceed) {
    const { orOnCluster, isAtomic = false, order = 'allowed first' } = options;
    const [asked, answered] = options.parts;
    const parts = request[asked] as List;
    if (orOnCluster !== undefined && call.mayDo(orOnCluster, CLUSTER)) return proceed(request);
    const refusals = parts.map((part) => refusalOfPart(options, call, request, part));
    if (refusals.every((it) => it === undefined)) return proceed(request);
    const allowed = isAtomic ? [] : parts.filter((_, index) => refusals[index] === undefined);
    const answerOf = (part: unknown, refusal: Refusal): Fields =>
      refusedPart(call.response, answered, part, refusal);
    // If nothing is allowed, the handler is not called: for some APIs an empty list means everything.
    const answer =
      allowed.length === 0 ? emptyAnswer(call.response) : proceed({ ...request, [asked]: allowed });
    return afterwards(answer, (it) => {
      if (request['acks'] === 0) return CLOSE_CONNECTION;
      const refused = parts.flatMap((part, index) =>
        refusals[index] === undefined ? [] : [answerOf(part, refusals[index])],
      );
      const done = isAtomic
        ? parts
            .filter((_, index) => refusals[index] === undefined)
            .map((part) => answerOf(part, NOT_ATTEMPTED))
        : ((it[answered] ?? []) as List);
      const isRefused = (index: number): boolean => refusals[index] !== undefined;
      return { ...it, [answered]: merged(order, done, refused, isRefused) };
    });
  },
});

const NOT_ATTEMPTED: Refusal = {
  errorCode: ErrorCode.OPERATION_NOT_ATTEMPTED,
  errorMessage: 'another part of the request was refused',
};

const refusalOfPart = (
  { operation, resourceOf }: PartsOptions,
  call: AccessCall,
  request: Fields,
  part: unknown,
): Refusal | undefined => {
  const resource = resourceOf(part, call, request);
  if (resource === undefined) return undefined;
  return typeof resource === 'object'
    ? call.refusalFor(operation, resource)
    : { errorCode: resource, errorMessage: 'the topic does not exist' };
};

const merged = (
  order: AnswerOrder,
  done: List,
  refused: List,
  isRefused: (index: number) => boolean,
): List => {
  if (order === 'allowed first') return [...done, ...refused];
  if (order === 'refused first') return [...refused, ...done];
  const [left, leftRefused] = [[...done], [...refused]];
  return Array.from({ length: done.length + refused.length }, (_, index) =>
    (isRefused(index) ? leftRefused : left).shift(),
  );
};

/** The response contains only what the client may see. With a right on the cluster it may see everything. */
export const onlyVisible = (options: {
  readonly operation: Operation;
  readonly type: ResourceType;
  readonly answered: string;
  readonly name: string;
  readonly orOnCluster?: Operation;
}): AccessRule => ({
  rights: () => [{ operation: options.operation, type: options.type }],
  apply(call, request, proceed) {
    const { operation, type, answered, name, orOnCluster } = options;
    const answer = proceed(request);
    if (orOnCluster !== undefined && call.mayDo(orOnCluster, CLUSTER)) return answer;
    return afterwards(answer, (it) => ({
      ...it,
      [answered]: (it[answered] as readonly Fields[]).filter((each) =>
        call.mayDo(operation, { type, name: each[name] as string }),
      ),
    }));
  },
});

/**
 * The handler checks the right itself, with `AccessControl.readableTopics`, because a fetch session or a share session
 * can contain topics that are not in the request. A gateway does not call the handlers of most APIs, so every other
 * check must be a rule.
 */
export const inHandler = (operation: Operation, type: ResourceType): AccessRule => ({
  ...open,
  rights: () => [{ operation, type }],
});
