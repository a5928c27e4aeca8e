/**
 * Authorizes OffsetFetch requests. A request lists groups and, for each group, topics. The client needs the DESCRIBE
 * permission on each of these groups and topics. Where it lacks the permission, the response contains an error for that
 * group or topic.
 */
import { ErrorCode } from '@odradek/protocol';
import { Operation, ResourceType } from '../../../security/acl.ts';
import type { Refusal } from '../../../handlers/refusals.ts';
import { elementOf, refusedItem } from './answers.ts';
import {
  afterwards,
  inOrder,
  isVisibleTopic,
  sinceVersion,
  topicOf,
  type AccessCall,
  type AccessRule,
  type Fields,
  type List,
} from './rule.ts';
import { onNamed, onParts } from './rules.ts';

/** Requests of earlier versions are for one group. */
const GROUPS_SINCE = 8;
const { GROUP, TOPIC } = ResourceType;

interface SplitTopics {
  /** Null for all topics. */
  readonly allowed: List | null;
  readonly refused: readonly Fields[];
}

const splitTopics = (call: AccessCall, request: Fields, group: Fields): SplitTopics => {
  const topics = group['topics'] as List | null;
  if (topics === null) return { allowed: null, refused: [] };
  const shape = call.response.shape();
  const list = call.apiVersion < GROUPS_SINCE ? shape : elementOf(shape['groups']!)!;
  const allowed: unknown[] = [];
  const refused: Fields[] = [];
  const unknown: Fields[] = [];
  const refuse = (part: unknown, refusal: Refusal): Fields =>
    refusedItem(elementOf(list['topics']!)!, part, refusal);
  for (const part of topics) {
    const topic = topicOf(part, call, request);
    const refusal =
      typeof topic === 'object' ? call.refusalFor(Operation.DESCRIBE, topic) : undefined;
    if (refusal !== undefined) refused.push(refuse(part, refusal));
    else if (typeof topic === 'number')
      unknown.push(refuse(part, { errorCode: topic, errorMessage: '' }));
    else allowed.push(part);
  }
  return { allowed, refused: [...refused, ...unknown] };
};

/**
 * `answer` is the response for one group. If the client asks for all topics of the group, the response leaves out the
 * topics that the client may not describe.
 */
const withRefused = (
  call: AccessCall,
  answer: Fields,
  { allowed, refused }: SplitTopics,
): Fields => {
  if (answer['errorCode'] !== ErrorCode.NONE) return answer;
  const topics = (answer['topics'] as List).filter(
    (it) => allowed !== null || isVisibleTopic(call, it),
  );
  return { ...answer, topics: [...topics, ...refused] };
};

const topicsOfGroup: AccessRule = {
  rights: () => [{ operation: Operation.DESCRIBE, type: TOPIC }],
  apply(call, request, proceed) {
    const split = splitTopics(call, request, request);
    return afterwards(proceed({ ...request, topics: split.allowed }), (it) =>
      withRefused(call, it, split),
    );
  },
};

const topicsOfGroups: AccessRule = {
  rights: topicsOfGroup.rights,
  apply(call, request, proceed) {
    const groups = request['groups'] as readonly Fields[];
    const splits = groups.map((it) => splitTopics(call, request, it));
    const allowed = groups.map((it, index) => ({ ...it, topics: splits[index]!.allowed }));
    return afterwards(proceed({ ...request, groups: allowed }), (answer) => ({
      ...answer,
      groups: (answer['groups'] as readonly Fields[]).map((it, index) =>
        withRefused(call, it, splits[index]!),
      ),
    }));
  },
};

export const offsetsOfGroups: AccessRule = sinceVersion(
  GROUPS_SINCE,
  inOrder(
    onParts({
      operation: Operation.DESCRIBE,
      type: GROUP,
      parts: ['groups', 'groups'],
      resourceOf: (part) => ({ type: GROUP, name: (part as { readonly groupId: string }).groupId }),
      order: 'as requested',
    }),
    topicsOfGroups,
  ),
  inOrder(onNamed(Operation.DESCRIBE, GROUP, 'groupId'), topicsOfGroup),
);
