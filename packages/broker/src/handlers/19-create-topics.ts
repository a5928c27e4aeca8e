/**
 * CreateTopics: creates topics, each one atomically. Before it responds, the broker waits (up to the request's timeout)
 * for its own replicas of the new topics to start, so that clients can use them at once.
 */
import {
  ErrorCode,
  ZERO_UUID,
  createTopicsRequest,
  createTopicsResponse,
  type Body,
  type Input,
} from '@odradek/protocol';
import { PARTITIONS_PER_REQUEST_MAX } from '../limits.ts';
import type { BrokerServices } from '../services.ts';
import { handler } from './handler.ts';
import { withTimeout } from './with-timeout.ts';
import { splitDuplicates } from './split-duplicates.ts';

type Requested = Body<typeof createTopicsRequest>['topics'][number];
type Result = Input<typeof createTopicsResponse>['topics'][number];

export const createTopics = handler({
  name: 'CreateTopics',
  request: createTopicsRequest,
  response: createTopicsResponse,
  versions: [2, 7],
  notes:
    'If the partition count or the replication factor is -1, the broker uses its default. Supports manual assignments and validateOnly.',
  async handle(broker, request) {
    const { unique, duplicates } = splitDuplicates(request.topics, (it) => it.name);
    const problem = sizeProblem(unique, broker.settings.broker['num.partitions']);
    const topics =
      problem === null
        ? await Promise.all(
            unique.map((it) => create(broker, it, request.validateOnly, request.timeoutMs)),
          )
        : unique.map((it) => failed(it.name, ErrorCode.POLICY_VIOLATION, problem));
    for (const { name } of duplicates) {
      topics.push(
        failed(name, ErrorCode.INVALID_REQUEST, 'the request contains the topic more than once'),
      );
    }
    return { topics };
  },
});

/** Limits the partitions of one request, because other work waits while the controller creates them. */
const sizeProblem = (
  requested: readonly Requested[],
  numPartitionsDefault: number,
): string | null => {
  let count = 0;
  for (const { assignments, numPartitions } of requested)
    count +=
      assignments.length ||
      (numPartitions === -1 ? numPartitionsDefault : Math.max(0, numPartitions));
  return count > PARTITIONS_PER_REQUEST_MAX
    ? `the request creates ${count} partitions; the limit for one request is ${PARTITIONS_PER_REQUEST_MAX}`
    : null;
};

const create = async (
  broker: BrokerServices,
  requested: Requested,
  validateOnly: boolean,
  timeoutMs: number,
): Promise<Result> => {
  const decision = await withTimeout(
    broker.clock,
    timeoutMs,
    broker.controller.createTopic(requested, validateOnly),
  );
  if (!decision.ok) return failed(requested.name, decision.errorCode, decision.message);
  if (!validateOnly) await broker.replicas.whenSettled(requested.name, timeoutMs);
  const { topicId, numPartitions, replicationFactor } = decision.value;
  return {
    name: requested.name,
    topicId: validateOnly ? ZERO_UUID : topicId,
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    numPartitions,
    replicationFactor,
    configs: broker.settings.describeTopic(requested.name, decision.value.configs).map((it) => ({
      name: it.name,
      value: it.value,
      readOnly: it.isReadOnly,
      configSource: it.source,
      isSensitive: it.isSensitive,
    })),
  };
};

const failed = (name: string, errorCode: ErrorCode, errorMessage: string | null): Result => ({
  name,
  topicId: ZERO_UUID,
  errorCode,
  errorMessage,
  numPartitions: -1,
  replicationFactor: -1,
  configs: [],
});
