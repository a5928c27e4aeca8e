/** Lists the handlers of the core and of all parts. Importing it loads them all. */
import { coreHandlers } from '../handlers/core-handlers.ts';
import type { Handler } from '../handlers/handler.ts';
import { administrationHandlers } from './administration/handlers/index.ts';
import { clusterHandlers } from './cluster/handlers/index.ts';
import { consumerGroupsHandlers } from './consumer-groups/handlers/index.ts';
import { groupsHandlers } from './groups/handlers/index.ts';
import { linksHandlers } from './links/handlers/index.ts';
import { quotasHandlers } from './quotas/handlers/index.ts';
import { securityHandlers } from './security/handlers/index.ts';
import { shareGroupsHandlers } from './share-groups/handlers/index.ts';
import { transactionsHandlers } from './transactions/handlers/index.ts';
import { treeHandlers } from './tree/handlers/index.ts';

const unsorted = [
  ...coreHandlers,
  ...securityHandlers,
  ...quotasHandlers,
  ...shareGroupsHandlers,
  ...groupsHandlers,
  ...consumerGroupsHandlers,
  ...transactionsHandlers,
  ...clusterHandlers,
  ...linksHandlers,
  ...treeHandlers,
  ...administrationHandlers,
] satisfies readonly Handler[];

/** All APIs that a broker supports and advertises, by key. */
export const handlers: readonly Handler<ServedApiName>[] = unsorted.sort((a, b) => a.key - b.key);

export type ServedApiName = (typeof unsorted)[number]['name'];
