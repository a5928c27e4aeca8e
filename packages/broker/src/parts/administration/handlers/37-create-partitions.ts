/**
 * CreatePartitions: adds partitions to topics. Before the broker responds, it waits until its own replicas of the new
 * partitions have become leaders or followers, or until the request's timeout expires. The wait lets a client write to
 * a new partition as soon as the response arrives, if this broker is the partition's leader.
 */
import { ErrorCode, createPartitionsRequest, createPartitionsResponse } from '@odradek/protocol';
import { handler } from '../../../handlers/handler.ts';
import { withTimeout } from '../../../handlers/with-timeout.ts';
import { splitDuplicates } from '../../../handlers/split-duplicates.ts';

export const createPartitions = handler({
  name: 'CreatePartitions',
  request: createPartitionsRequest,
  response: createPartitionsResponse,
  versions: [0, 3],
  async handle(broker, request) {
    const { unique, duplicates } = splitDuplicates(request.topics, (it) => it.name);
    const results = await Promise.all(
      unique.map(async ({ name, count, assignments }) => {
        const { controller, replicas } = broker;
        const { validateOnly, timeoutMs } = request;
        const topic = broker.image.topics.get(name);
        if (topic?.mirrorOf !== undefined)
          return answer(name, ErrorCode.POLICY_VIOLATION, MIRROR_GROWS_WITH_SOURCE);
        if (topic?.isInternal === true)
          return answer(name, ErrorCode.INVALID_REQUEST, INTERNAL_STAYS);
        const decision = await withTimeout(
          broker.clock,
          timeoutMs,
          controller.createPartitions(name, count, assignments, validateOnly),
        );
        if (!decision.ok) return answer(name, decision.errorCode, decision.message);
        if (!validateOnly) await replicas.whenSettled(name, timeoutMs);
        return answer(name, ErrorCode.NONE, null);
      }),
    );
    for (const { name } of duplicates) {
      results.push(
        answer(name, ErrorCode.INVALID_REQUEST, 'the request contains the topic more than once'),
      );
    }
    return { results };
  },
});

const MIRROR_GROWS_WITH_SOURCE =
  'the topic is a mirror: its number of partitions follows the topic of the other cluster';

const INTERNAL_STAYS =
  'the topic is internal: its number of partitions decides which broker coordinates a group or transactional id, so it cannot change';

const answer = (
  name: string,
  errorCode: ErrorCode,
  errorMessage: string | null,
): { name: string; errorCode: ErrorCode; errorMessage: string | null } => ({
  name,
  errorCode,
  errorMessage,
});
