/**
 * The rules for the topics in requests about consumer groups (KIP-848) and share groups. A right on a group does not
 * include its topics: the client must not learn of a topic, or change an offset in it, through the group.
 */
import { ErrorCode, ZERO_UUID } from '@odradek/protocol';
import type { Refusal } from '../../../handlers/refusals.ts';
import { Operation, ResourceType } from '../../../security/acl.ts';
import { elementOf, refusedItem, refusedPart, refusedRequest } from './answers.ts';
import {
  afterwards,
  isVisibleTopic,
  onAnswer,
  type AccessCall,
  type AccessRule,
  type Fields,
} from './rule.ts';

const { DESCRIBE, READ } = Operation;
const { TOPIC } = ResourceType;

type Items = readonly Fields[];

/**
 * The heartbeat of a member: the client needs DESCRIBE on each topic that it subscribes to by name. A pattern can
 * select any topic, so the assignment in the response contains only topics that the client may describe.
 */
export const topicsOfMember: AccessRule = {
  rights: () => [{ operation: DESCRIBE, type: TOPIC }],
  apply(call, request, proceed) {
    for (const name of (request['subscribedTopicNames'] ?? []) as readonly string[]) {
      const refusal = call.refusalFor(DESCRIBE, { type: TOPIC, name });
      if (refusal !== undefined) return refusedRequest(call, request, refusal);
    }
    return afterwards(proceed(request), (answer) => {
      const assigned = assignedIn(answer['assignment']);
      const topicPartitions = assigned.filter((it) => isVisibleTopic(call, it));
      return topicPartitions.length === assigned.length
        ? answer
        : { ...answer, assignment: { topicPartitions } };
    });
  },
};

const assignedIn = (assignment: unknown): Items =>
  ((assignment as Fields | null | undefined)?.['topicPartitions'] ?? []) as Items;

const HIDDEN_TOPICS: Refusal = {
  errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  errorMessage: 'the group has topics that you may not describe',
};

/** A group is described only to a client that may describe all topics that are assigned to its members. */
export const topicsOfDescribedGroups: AccessRule = onAnswer((call, answer) => ({
  ...answer,
  groups: (answer['groups'] as Items).map((group) =>
    ((group['members'] ?? []) as Items)
      .flatMap((it) => [...assignedIn(it['assignment']), ...assignedIn(it['targetAssignment'])])
      .every((it) => isVisibleTopic(call, it))
      ? group
      : refusedPart(call.response, 'groups', { groupId: group['groupId'] }, HIDDEN_TOPICS),
  ),
}));

interface SplitTopics {
  readonly allowed: Items;
  readonly refused: readonly { readonly topic: Fields; readonly refusal: Refusal }[];
}

const split = (call: AccessCall, operation: Operation, topics: Items): SplitTopics => {
  const allowed: Fields[] = [];
  const refused: SplitTopics['refused'][number][] = [];
  for (const topic of topics) {
    const refusal = call.refusalFor(operation, { type: TOPIC, name: topic['topicName'] as string });
    if (refusal === undefined) allowed.push(topic);
    else refused.push({ topic, refusal });
  }
  return { allowed, refused };
};

/**
 * DescribeShareGroupOffsets. If the client asks for all topics, those that it may not describe are left out without an
 * error. So the client does not learn that they exist.
 */
export const describedShareOffsets: AccessRule = {
  rights: () => [{ operation: DESCRIBE, type: TOPIC }],
  apply(call, request, proceed) {
    const asked = request['groups'] as Items;
    const splits = asked.map(({ topics }) => split(call, DESCRIBE, (topics ?? []) as Items));
    const groups = asked.map((it, index) =>
      it['topics'] === null ? it : { ...it, topics: splits[index]!.allowed },
    );
    const shape = elementOf(elementOf(call.response.shape()['groups']!)!['topics']!)!;
    return afterwards(proceed({ ...request, groups }), (answer) => ({
      ...answer,
      groups: (answer['groups'] as Items).map((group, index) => ({
        ...group,
        topics: [
          ...(group['topics'] as Items).filter((it) => isVisibleTopic(call, it)),
          ...splits[index]!.refused.map((it) => refusedItem(shape, it.topic, it.refusal)),
        ],
      })),
    }));
  },
};

/**
 * AlterShareGroupOffsets and DeleteShareGroupOffsets need READ on each topic. The handler is called even if no topic is
 * allowed, because an error of the group takes the place of the topics' errors.
 */
export const changedShareOffsets = (order: 'allowed first' | 'refused first'): AccessRule => ({
  rights: () => [{ operation: READ, type: TOPIC }],
  apply(call, request, proceed) {
    const { allowed, refused } = split(call, READ, request['topics'] as Items);
    return afterwards(proceed({ ...request, topics: allowed }), (answer) => {
      if (answer['errorCode'] !== ErrorCode.NONE) return answer;
      const done = answer['responses'] as Items;
      // The id would show that the topic exists.
      const errors = refused.map(({ topic, refusal }) =>
        refusedPart(call.response, 'responses', { ...topic, topicId: ZERO_UUID }, refusal),
      );
      return {
        ...answer,
        responses: order === 'allowed first' ? [...done, ...errors] : [...errors, ...done],
      };
    });
  },
});
