/** Imports all parts at once, for the simulator and for tests in virtual time, which cannot wait for real imports. */
import { administrationPart } from './administration/index.ts';
import { clusterPart } from './cluster/index.ts';
import { consumerGroupsPart } from './consumer-groups/index.ts';
import { groupsPart } from './groups/index.ts';
import { linksPart } from './links/index.ts';
import { quotasPart } from './quotas/index.ts';
import { securityPart } from './security/index.ts';
import { shareGroupsPart } from './share-groups/index.ts';
import { transactionsPart } from './transactions/index.ts';
import { treePart } from './tree/index.ts';

/** The value for the option `importedParts`. */
export const allParts = {
  security: securityPart,
  quotas: quotasPart,
  groups: groupsPart,
  consumerGroups: consumerGroupsPart,
  shareGroups: shareGroupsPart,
  transactions: transactionsPart,
  cluster: clusterPart,
  links: linksPart,
  tree: treePart,
  administration: administrationPart,
};
