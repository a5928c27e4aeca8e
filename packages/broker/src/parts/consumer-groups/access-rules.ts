/** The rights that the APIs of this part need. */
import { onGroup, describedGroups } from '../security/access/common-rules.ts';
import { topicsOfMember } from '../security/access/group-rules.ts';
import { inOrder } from '../security/access/rule.ts';
import { Operation } from '../../security/acl.ts';

const { READ } = Operation;

export const consumerGroupsRules = {
  ConsumerGroupHeartbeat: inOrder(onGroup(READ), topicsOfMember),
  ConsumerGroupDescribe: describedGroups,
} as const;
