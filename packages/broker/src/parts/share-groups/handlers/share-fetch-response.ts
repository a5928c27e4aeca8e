/** Builds the result for each partition in a ShareFetch response. */
import { ErrorCode, type Input, type shareFetchResponse } from '@odradek/protocol';
import type { Acknowledged } from '../delivery/acknowledging.ts';
import { partitionKey, type PartitionId } from '../delivery/share-partitions.ts';
import type { PolledPartition } from '../delivery/share-poll.ts';
import { byTopicId, type LeaderHints } from './share-messages.ts';

type Responses = Input<typeof shareFetchResponse>['responses'];
type PartitionResponse = Responses[number]['partitions'][number];

/** A partition may have records, the outcome of acknowledgements, or both. */
export const responsesOf = (
  hints: LeaderHints,
  polled: readonly PolledPartition[],
  acknowledged: readonly Acknowledged[],
): Responses => {
  const outcomes = new Map(acknowledged.map((it) => [partitionKey(it.id), it]));
  const answers: { readonly id: PartitionId; readonly answer: PartitionResponse }[] = [];
  for (const { id, errorCode, taken } of polled) {
    const key = partitionKey(id);
    const acknowledgeErrorCode = outcomes.get(key)?.errorCode ?? ErrorCode.NONE;
    outcomes.delete(key);
    answers.push({
      id,
      answer: {
        partitionIndex: id.partition,
        errorCode,
        acknowledgeErrorCode,
        currentLeader: hints.of(
          id,
          errorCode === ErrorCode.NONE ? acknowledgeErrorCode : errorCode,
        ),
        records: taken?.records ?? [],
        acquiredRecords: taken?.acquired ?? [],
      },
    });
  }
  for (const { id, errorCode: acknowledgeErrorCode } of outcomes.values())
    answers.push({
      id,
      answer: {
        partitionIndex: id.partition,
        errorCode: ErrorCode.NONE,
        acknowledgeErrorCode,
        currentLeader: hints.of(id, acknowledgeErrorCode),
        records: [],
        acquiredRecords: [],
      },
    });
  return byTopicId(answers);
};
