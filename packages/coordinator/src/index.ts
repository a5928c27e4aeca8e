export { defaultGroupConfig, defaultGroupLimits, NEW_MEMBER_JOIN_TIMEOUT_MS } from './config.ts';
export type { GroupConfig, GroupLimits } from './config.ts';
export { consumerGroupMachine } from './consumer-groups/consumer-group.machine.ts';
export { withoutTopics } from './consumer-groups/consumer-protocol.ts';
export type { ConsumerGroupConfig } from './consumer-groups/consumer-group-config.ts';
export { CoordinatorLoadError } from './coordinator-load-error.ts';
export { GroupCoordinator } from './group-coordinator.ts';
export { groupMachine } from './group.machine.ts';
export type { GroupEvent, GroupPhase } from './group.machine.ts';
export type { CoordinatorHost } from './host.ts';
export type { RequestContext } from './messages.ts';
export { partitionFor } from './partition-for.ts';
export { decodeRecord, encodeRecord } from './records/records.ts';
export type {
  CommittedOffset,
  CoordinatorRecord,
  GroupMetadata,
  RecordBytes,
  UnknownRecord,
} from './records/records.ts';
export type {
  MarkerOutcome,
  TransactionConfig,
  TransactionHost,
  TransactionMarker,
} from './transactions/host.ts';
export type {
  ProducerIdentity,
  TransactionMetadata,
  TransactionPartition,
  TransactionStatus,
  TransactionVersion,
} from './transactions/metadata.ts';
export type { AcknowledgementBatch } from './share-partitions/acknowledge.ts';
export type { AcquireRequest, AcquiredRecords, BatchSpan } from './share-partitions/acquire.ts';
export type { DeadLetters } from './share-partitions/archiver.ts';
export type { GivenUpRecords } from './share-partitions/given-up.ts';
export { MemoryPersister } from './share-partitions/memory-persister.ts';
export { DeliveryState } from './share-partitions/persister.ts';
export type {
  ReadStateResult,
  SharePartitionKey,
  SharePartitionState,
  SharePartitionWrite,
  SharePersister,
  StateBatch,
} from './share-partitions/persister.ts';
export { SharePartitionActors } from './share-partitions/share-partition-actors.ts';
export { sharePartitionMachine } from './share-partitions/share-partition.machine.ts';
export { SharePartition } from './share-partitions/share-partition.ts';
export type { DeliverySettings } from './share-partitions/share-partition.ts';
export type { ShareGroupConfig, ShareGroupHost } from './share-groups/services.ts';
export type { AppendedRecords, ShareStateConfig, ShareStateHost } from './share-state/host.ts';
export { ShareStateCoordinator } from './share-state/share-state-coordinator.ts';
export { archivingCountOf } from './share-state/share-state.ts';
export { ShareStateClient } from './share-state/state-client.ts';
export type { ShareStateApi, ShareStateSummary } from './share-state/state-client.ts';
export { parseSharePartitionKey } from './share-state/state-partition.ts';
export { TransactionCoordinator } from './transactions/transaction-coordinator.ts';
export type { TransactionDescription } from './transactions/transaction-coordinator.ts';
export type { Compare, Comparison, LoadPatternEngine } from './topic-patterns/pattern-engine.ts';
