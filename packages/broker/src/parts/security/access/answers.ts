/**
 * Builds the error responses for requests that a client is not authorized to make. If a request names several topics,
 * the error applies only to those for which the client is not authorized.
 */
import { defaultOf, type Message, type fields } from '@odradek/protocol';
import { isRefusedByItem, refusalOf, type Refusal } from '../../../handlers/refusals.ts';
import type { AccessCall, Fields, List } from './rule.ts';

/** Fields that are copied from the request, because they name what the answer is for. */
const IDENTITY: ReadonlySet<string> = new Set([
  'name',
  'topic',
  'topicName',
  'topicId',
  'index',
  'partition',
  'partitionId',
  'partitionIndex',
  'groupId',
  'transactionalId',
  'producerId',
  'key',
  'resourceType',
  'resourceName',
]);

/** The names of the lists inside a part of a request. */
const INNER_LISTS: readonly string[] = [
  'partitions',
  'partitionData',
  'partitionIndexes',
  'topics',
];
/** The names of the lists in the response that answer `INNER_LISTS`. */
const INNER_ANSWERS: ReadonlySet<string> = new Set([
  'partitions',
  'partitionResponses',
  'partitionResult',
  'resultsByPartition',
  'topics',
]);

/** Kafka's values for unknown offsets and brokers, where the protocol has no default. */
const UNKNOWN: Fields = {
  baseOffset: -1,
  committedOffset: -1,
  highWatermark: -1,
  lowWatermark: -1,
  startOffset: -1,
  nodeId: -1,
  port: -1,
};

const blankOf = (name: string, field: fields.Field): unknown => UNKNOWN[name] ?? defaultOf(field);

/** The fields of the items of a list. Undefined for other fields. */
export const elementOf = ({ kind }: fields.Field): fields.Shape | undefined =>
  kind.type === 'array' && kind.element.type === 'struct' ? kind.element.shape : undefined;

const isPresent = ({ options }: fields.Field, version: number): boolean =>
  version >= (options.since ?? 0) && version <= (options.until ?? Infinity);

/** A response without errors and without results. */
export const emptyAnswer = (response: Message): Fields =>
  Object.fromEntries(
    Object.entries(response.shape()).map(([name, field]) => [name, blankOf(name, field)]),
  );

/** The answer to one part of a request, in the list `answers` of the response. */
export const refusedPart = (
  response: Message,
  answers: string,
  part: unknown,
  refusal: Refusal,
): Fields => refusedItem(elementOf(response.shape()[answers]!)!, part, refusal);

/** If the item has no field for an error code, the items of its lists get the error. */
export const refusedItem = (shape: fields.Shape, part: unknown, refusal: Refusal): Fields => {
  const isNamed = typeof part !== 'object';
  const asked = (isNamed ? {} : part) as Fields;
  const inner = INNER_LISTS.map((it) => asked[it]).find(Array.isArray) as List | undefined;
  const hasCode = shape['errorCode'] !== undefined;
  let isNameSet = false;
  return Object.fromEntries(
    Object.entries(shape).map(([name, field]) => {
      if (name === 'errorCode' || name === 'partitionErrorCode') return [name, refusal.errorCode];
      if (name === 'errorMessage') return [name, refusal.errorMessage];
      const element = elementOf(field);
      if (element !== undefined && inner !== undefined && !hasCode && INNER_ANSWERS.has(name))
        return [name, inner.map((it) => refusedItem(element, it, refusal))];
      if (!IDENTITY.has(name)) return [name, blankOf(name, field)];
      // The part is only a name or a number.
      if (isNamed && !isNameSet) {
        isNameSet = true;
        return [name, part];
      }
      return [name, asked[name] ?? (name in asked ? null : blankOf(name, field))];
    }),
  );
};

type Refused = Pick<AccessCall, 'response' | 'apiVersion'>;

/**
 * The answer to a request that is refused as a whole. Some responses have one error code for the whole request. Others
 * have an error code for each part.
 */
export const refusedRequest = (call: Refused, request: Fields, refusal: Refusal): Fields => {
  const { response, apiVersion } = call;
  if (isRefusedByItem(response.info.key!)) return refusalOf(response, request, refusal) as Fields;
  const code = response.shape()['errorCode'];
  return code !== undefined && isPresent(code, apiVersion)
    ? { ...emptyAnswer(response), ...refusal }
    : withRefusedParts(call, request, refusal);
};

/** Refuses a whole request, with an additional error for each of its parts if the response has a list for them. */
export const withRefusedParts = (
  { response, apiVersion }: Refused,
  request: Fields,
  refusal: Refusal,
): Fields => {
  const answer = { ...emptyAnswer(response), ...refusal };
  const parts = Object.values(request).find((it) => Array.isArray(it) && it.length > 0);
  const [answers] = Object.entries(response.shape()).find(([, field]) => {
    const element = elementOf(field);
    return element !== undefined && isPresent(field, apiVersion) && hasIdentity(element);
  }) ?? [undefined];
  if (parts === undefined || answers === undefined) return answer;
  return {
    ...answer,
    [answers]: (parts as List).map((it) => refusedPart(response, answers, it, refusal)),
  };
};

const hasIdentity = (shape: fields.Shape): boolean =>
  Object.keys(shape).some((it) => IDENTITY.has(it));
