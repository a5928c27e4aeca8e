import type { ClusterServices } from './cluster/services.ts';
import type { ConsumerGroupServices } from './consumer-groups/services.ts';
import type { LinkServices } from './links/services.ts';
import type { ShareServices } from './share-groups/services.ts';
import type { TransactionServices } from './transactions/services.ts';
import type { TreeServices } from './tree/services.ts';

/** The services of a broker whose parts all run. */
export type AllServices = ClusterServices &
  ConsumerGroupServices &
  LinkServices &
  ShareServices &
  TransactionServices &
  TreeServices;
