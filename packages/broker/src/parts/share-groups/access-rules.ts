/** The rights that the APIs of this part need. */
import { onGroup, describedGroups } from '../security/access/common-rules.ts';
import {
  changedShareOffsets,
  describedShareOffsets,
  topicsOfMember,
} from '../security/access/group-rules.ts';
import { inOrder } from '../security/access/rule.ts';
import { inHandler, onCluster, onParts } from '../security/access/rules.ts';
import { Operation, ResourceType } from '../../security/acl.ts';

const { READ, DELETE, DESCRIBE, CLUSTER_ACTION } = Operation;
const { TOPIC, GROUP } = ResourceType;

export const shareGroupsRules = {
  ShareGroupHeartbeat: inOrder(onGroup(READ), topicsOfMember),
  ShareGroupDescribe: describedGroups,
  ShareFetch: inOrder(onGroup(READ), inHandler(READ, TOPIC)),
  ShareAcknowledge: inOrder(onGroup(READ), inHandler(READ, TOPIC)),
  InitializeShareGroupState: onCluster(CLUSTER_ACTION),
  ReadShareGroupState: onCluster(CLUSTER_ACTION),
  WriteShareGroupState: onCluster(CLUSTER_ACTION),
  DeleteShareGroupState: onCluster(CLUSTER_ACTION),
  ReadShareGroupStateSummary: onCluster(CLUSTER_ACTION),
  DescribeShareGroupOffsets: inOrder(
    onParts({
      operation: DESCRIBE,
      type: GROUP,
      parts: ['groups', 'groups'],
      resourceOf: (group) => ({ type: GROUP, name: (group as { groupId: string }).groupId }),
      order: 'as requested',
    }),
    describedShareOffsets,
  ),
  AlterShareGroupOffsets: inOrder(onGroup(READ), changedShareOffsets('allowed first')),
  DeleteShareGroupOffsets: inOrder(onGroup(DELETE), changedShareOffsets('refused first')),
} as const;
