/** Rules that the APIs of several parts have in common. Strings such as 'topics' are field names of Kafka's messages. */
import { topicsOfDescribedGroups } from './group-rules.ts';
import { operationsOnGroups } from './operations-rule.ts';
import { inOrder, topicOf, type AccessRule } from './rule.ts';
import { onNamed, onParts } from './rules.ts';
import { Operation, ResourceType } from '../../../security/acl.ts';

const { WRITE, DESCRIBE } = Operation;
const { TOPIC, GROUP, TRANSACTIONAL_ID } = ResourceType;

type Parts = readonly [asked: string, answered: string];

export const onTopics = (
  operation: Operation,
  parts: Parts,
  options: Partial<Parameters<typeof onParts>[0]> = {},
): AccessRule => onParts({ operation, type: TOPIC, parts, resourceOf: topicOf, ...options });

export const onGroup = (operation: Operation): AccessRule => onNamed(operation, GROUP, 'groupId');
export const onGroups = (operation: Operation, parts: Parts, order?: 'refused first'): AccessRule =>
  onParts({
    operation,
    type: GROUP,
    parts,
    resourceOf: (name) => ({ type: GROUP, name: name as string }),
    ...(order && { order }),
  });

export const inTransaction = (field = 'transactionalId'): AccessRule =>
  onNamed(WRITE, TRANSACTIONAL_ID, field);

export const describedGroups = inOrder(
  onGroups(DESCRIBE, ['groupIds', 'groups'], 'refused first'),
  topicsOfDescribedGroups,
  operationsOnGroups,
);
