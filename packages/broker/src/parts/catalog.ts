/** Lists the optional parts of a broker, in the order in which they start. */
import type { PartDeclaration } from '../lifecycle/part.ts';
import { administration } from './administration/declaration.ts';
import { cluster } from './cluster/declaration.ts';
import { consumerGroups } from './consumer-groups/declaration.ts';
import { groups } from './groups/declaration.ts';
import { links } from './links/declaration.ts';
import { quotas } from './quotas/declaration.ts';
import { security } from './security/declaration.ts';
import { shareGroups } from './share-groups/declaration.ts';
import { transactions } from './transactions/declaration.ts';
import { tree } from './tree/declaration.ts';

export const catalog: readonly PartDeclaration[] = [
  security,
  quotas,
  groups,
  consumerGroups,
  shareGroups,
  transactions,
  cluster,
  links,
  tree,
  administration,
];
