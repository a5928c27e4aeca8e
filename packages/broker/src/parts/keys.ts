/** The configuration keys of the parts. The core checks them at the start, before any part is loaded. */
export { authorizationKeys } from './security/access/keys.ts';
export { consumerGroupKeys } from './consumer-groups/keys.ts';
export { groupKeys } from './groups/keys.ts';
export { quotaKeys } from './quotas/keys.ts';
export { saslKeys } from './security/sasl/keys.ts';
export { shareCoordinatorKeys } from './share-groups/state/keys.ts';
export { shareGroupKeys } from './share-groups/keys.ts';
export { transactionKeys } from './transactions/keys.ts';
