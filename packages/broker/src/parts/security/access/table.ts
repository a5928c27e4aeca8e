/**
 * The rights that a client needs for each API, as in Apache Kafka. The table must have an entry for every API that the
 * broker serves, or the code does not compile.
 */
import { administrationRules } from '../../administration/access-rules.ts';
import { clusterRules } from '../../cluster/access-rules.ts';
import { consumerGroupsRules } from '../../consumer-groups/access-rules.ts';
import { coreRules } from './core-rules.ts';
import { groupsRules } from '../../groups/access-rules.ts';
import { linksRules } from '../../links/access-rules.ts';
import { quotasRules } from '../../quotas/access-rules.ts';
import { securityRules } from '../access-rules.ts';
import { shareGroupsRules } from '../../share-groups/access-rules.ts';
import { transactionsRules } from '../../transactions/access-rules.ts';
import { treeRules } from '../../tree/access-rules.ts';
import type { ServedApiName } from '../../handlers.ts';
import type { AccessRule } from './rule.ts';

export const accessTable = {
  ...coreRules,
  ...groupsRules,
  ...securityRules,
  ...administrationRules,
  ...transactionsRules,
  ...clusterRules,
  ...quotasRules,
  ...consumerGroupsRules,
  ...shareGroupsRules,
  ...treeRules,
  ...linksRules,
} as const satisfies Readonly<Record<ServedApiName, AccessRule>>;
