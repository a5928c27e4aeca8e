/**
 * Helpers for the ShareFetch and ShareAcknowledge handlers. They validate a request's group id and member id, and build
 * parts of the response.
 */
import type { ErrorCode } from '@odradek/protocol';
import type { PartitionId } from '../delivery/share-partitions.ts';
import type { BrokerAddress } from '../../../handlers/addresses.ts';
import {
  currentLeader,
  isWrongBroker,
  leaderEndpoints,
  type CurrentLeader,
} from '../../../handlers/current-leader.ts';
import type { ShareServices } from '../services.ts';

/** Member ids are UUIDs as text. */
const MEMBER_ID_LENGTH_MAX = 36;

/** Returns why the request is invalid. Undefined if the request has a valid group id and member id. */
export const senderProblem = (
  groupId: string | null,
  memberId: string | null,
): string | undefined => {
  if (groupId === null || groupId === '') return 'the request needs a group id';
  return memberId === null || memberId === '' || memberId.length > MEMBER_ID_LENGTH_MAX
    ? `the request needs a member id with at most ${MEMBER_ID_LENGTH_MAX} characters`
    : undefined;
};

/** The value of `currentLeader` for partitions without such an error. */
const NO_LEADER = { leaderId: -1, leaderEpoch: -1 };

/** Collects the leaders of partitions for which the member must contact another broker. */
export class LeaderHints {
  readonly #broker: ShareServices;
  readonly #listenerName: string;
  readonly #leaders: CurrentLeader[] = [];

  constructor(broker: ShareServices, listenerName: string) {
    this.#broker = broker;
    this.#listenerName = listenerName;
  }

  /** The field `currentLeader` of a partition with this error. */
  of(id: PartitionId, errorCode: ErrorCode): { readonly leaderId: number; leaderEpoch: number } {
    const leader = isWrongBroker(errorCode)
      ? currentLeader(this.#broker, id.topicId, '', id.partition)
      : undefined;
    if (leader === undefined) return NO_LEADER;
    this.#leaders.push(leader);
    return leader;
  }

  get endpoints(): readonly BrokerAddress[] {
    return this.#leaders.length === 0
      ? []
      : leaderEndpoints(this.#broker, this.#listenerName, this.#leaders);
  }
}

/** Groups the answers for partitions by topic, in the order in which the topics first occur. */
export const byTopicId = <Answer>(
  answers: readonly { readonly id: PartitionId; readonly answer: Answer }[],
): { readonly topicId: PartitionId['topicId']; readonly partitions: Answer[] }[] => {
  const topics = new Map<PartitionId['topicId'], Answer[]>();
  for (const { id, answer } of answers) {
    const known = topics.get(id.topicId);
    if (known === undefined) topics.set(id.topicId, [answer]);
    else known.push(answer);
  }
  return Array.from(topics, ([topicId, partitions]) => ({ topicId, partitions }));
};
