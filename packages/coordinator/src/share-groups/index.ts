/** Share groups (KIP-932): their members, the deliveries of each partition, and the stored state of the deliveries. */
export type { AcknowledgementBatch } from './partitions/acknowledge.ts';
export type { AcquireRequest, AcquiredRecords, BatchSpan } from './partitions/acquire.ts';
export type { DeadLetters } from './partitions/archiver.ts';
export type { GivenUpRecords } from './partitions/given-up.ts';
export { MemoryPersister } from './partitions/memory-persister.ts';
export { DeliveryState } from './partitions/persister.ts';
export type {
  ReadStateResult,
  SharePartitionKey,
  SharePartitionState,
  SharePartitionWrite,
  SharePersister,
  StateBatch,
} from './partitions/persister.ts';
export { SharePartitionActors } from './partitions/share-partition-actors.ts';
export { sharePartitionMachine } from './partitions/share-partition.machine.ts';
export { SharePartition } from './partitions/share-partition.ts';
export type { DeliverySettings } from './partitions/share-partition.ts';
export type { ShareGroupConfig, ShareGroupHost } from './groups/services.ts';
export type { AppendedRecords, ShareStateConfig, ShareStateHost } from './state/host.ts';
export { ShareStateCoordinator } from './state/share-state-coordinator.ts';
export { archivingCountOf } from './state/share-state.ts';
export { ShareStateClient } from './state/state-client.ts';
export type { ShareStateApi, ShareStateSummary } from './state/state-client.ts';
export { parseSharePartitionKey } from './state/state-partition.ts';
export type { ShareGroupRequests } from './groups/share-group-requests.ts';
export { addShareGroups } from './groups/share-kind.ts';
export type { ShareKindHost } from './groups/share-kind.ts';
