/**
 * DeleteTopics: deletes topics by name and, from version 6 on, also by id. The broker sends the response after the
 * topics have been removed from the metadata. Their files are deleted later.
 */
import {
  ErrorCode,
  ZERO_UUID,
  deleteTopicsRequest,
  deleteTopicsResponse,
  type Input,
  type Uuid,
} from '@odradek/protocol';
import type { BrokerServices } from '../../../services.ts';
import { handler } from '../../../handlers/handler.ts';
import { withTimeout } from '../../../handlers/with-timeout.ts';
import { splitDuplicates } from '../../../handlers/split-duplicates.ts';

type Result = Input<typeof deleteTopicsResponse>['responses'][number];
type Requested = { readonly name: string | null; readonly topicId: Uuid };

/** Older clients do not support TOPIC_DELETION_DISABLED. */
const DISABLED_VERSION_MIN = 3;

export const deleteTopics = handler({
  name: 'DeleteTopics',
  request: deleteTopicsRequest,
  response: deleteTopicsResponse,
  versions: [1, 6],
  notes: 'Refuses internal topics.',
  async handle(broker, request, context) {
    const requested: readonly Requested[] =
      context.apiVersion >= 6
        ? request.topics
        : request.topicNames.map((name) => ({ name, topicId: ZERO_UUID }));
    const { unique, duplicates } = splitDuplicates(requested, (it) => it.name ?? it.topicId);
    const responses = await Promise.all(
      unique.map(async (it) => {
        const result = await remove(broker, it, request.timeoutMs);
        return result.errorCode === ErrorCode.TOPIC_DELETION_DISABLED &&
          context.apiVersion < DISABLED_VERSION_MIN
          ? { ...result, errorCode: ErrorCode.INVALID_REQUEST }
          : result;
      }),
    );
    for (const it of duplicates)
      responses.push(refuse(it, 'the request contains the topic more than once'));
    return { responses };
  },
});

const remove = async (
  broker: BrokerServices,
  requested: Requested,
  timeoutMs: number,
): Promise<Result> => {
  const { name, topicId } = requested;
  if (name !== null && topicId !== ZERO_UUID) {
    return refuse(requested, 'identify the topic by its name or by its id, not by both');
  }
  if (name === null && topicId === ZERO_UUID) {
    return refuse(requested, 'identify the topic by its name or by its id');
  }
  const topic =
    name === null ? broker.image.topicsById.get(topicId) : broker.image.topics.get(name);
  const unknown = name === null ? ErrorCode.UNKNOWN_TOPIC_ID : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  if (topic === undefined) return { ...requested, errorCode: unknown, errorMessage: null };
  const decision = await withTimeout(broker.clock, timeoutMs, broker.controller.deleteTopic(topic));
  const { name: known, topicId: knownId } = topic;
  if (decision.ok) {
    return { name: known, topicId: knownId, errorCode: ErrorCode.NONE, errorMessage: null };
  }
  // Another request deleted the topic first.
  const isGone = decision.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  return {
    name: known,
    topicId: knownId,
    errorCode: isGone ? unknown : decision.errorCode,
    errorMessage: decision.message,
  };
};

const refuse = (requested: Requested, errorMessage: string): Result => ({
  ...requested,
  errorCode: ErrorCode.INVALID_REQUEST,
  errorMessage,
});
