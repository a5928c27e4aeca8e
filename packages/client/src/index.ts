export type {
  Acl,
  AclFilter,
  AclOperation,
  AclPatternType,
  AclPermission,
  AclResourceType,
} from './admin/acls.ts';
export { Admin } from './admin/admin.ts';
export type { ValidateOnly } from './admin/admin.ts';
export type {
  ActiveProducer,
  BrokerInfo,
  ClusterInfo,
  LogDir,
  ReplicaSize,
} from './admin/cluster-info.ts';
export type { ConfigChange, ConfigEntry, ConfigResource, ConfigSource } from './admin/configs.ts';
export type { GroupDescription, GroupMember, GroupType } from './admin/group-description.ts';
export type { GroupFilter, GroupLag, GroupListing } from './admin/groups.ts';
export type { QuorumInfo, QuorumMember } from './admin/quorum.ts';
export type { QuotaEntity, Quotas } from './admin/quotas.ts';
export type {
  ElectionResult,
  ElectionType,
  OngoingReassignment,
  Reassignment,
} from './admin/replicas.ts';
export type {
  GivenUp,
  GivenUpCounts,
  GivenUpMessages,
  GivenUpReason,
} from './queue/admin/given-up.ts';
export type { ShareGroupOffset } from './queue/admin/share-groups.ts';
export type { TopicDifference } from './admin/topic-differences.ts';
export type { PartitionOffset } from './admin/offsets.ts';
export type { NewTopic } from './admin/topics.ts';
export { BrokerConnection } from './cluster/broker-connection.ts';
export { Cluster } from './cluster/cluster.ts';
export type {
  ClusterOptions,
  MetadataQuery,
  PartitionLeader,
  PartitionMetadata,
  TopicMetadata,
} from './cluster/cluster.ts';
export type { ClusterContext, ClusterState } from './cluster/cluster.machine.ts';
export {
  AuthenticationFailed,
  BrokerError,
  BufferFull,
  ClientClosed,
  ClientError,
  CodecUnavailable,
  CommitFailed,
  ConnectionLost,
  DeliveryTimedOut,
  HandlersAbandoned,
  LockLost,
  LogTruncated,
  NoBrokerReachable,
  NoOffset,
  OutcomeUnknown,
  ProducerFenced,
  ProtocolViolation,
  RecordTooLarge,
  RequestTimedOut,
  SchemaMismatch,
  UnsupportedApi,
} from './errors/errors.ts';
export type { ClientHost } from './host.ts';
export { listOffsets } from './cluster/list-offsets.ts';
export { murmur2, partitionOfKey } from './producer/murmur2.ts';
export type { Partitioner, PartitionerInput } from './producer/partitioner.ts';
export { Producer } from './producer/producer.ts';
export type { ProducerOptions, ProducerRecord } from './producer/producer-options.ts';
export type { Delivery, RecordMetadata } from './producer/sinks.ts';
export { readRanges, readTopic } from './reader/reader.ts';
export type {
  OffsetRange,
  ReadOptions,
  ReadRangesOptions,
  ReadRecord,
  StartingPoint,
} from './reader/read-options.ts';
export { RETRY_DEFAULT } from './errors/retry.ts';
export type { RetryPolicy, WaitOptions } from './errors/retry.ts';
export type { LoginTiming, SaslOptions } from './sasl/options.ts';
export type { PasswordOptions, ScramMechanismName, ScramUser } from './sasl/users.ts';
export type { Assignment, Assignor, Member, ToldPast } from './consumer/assignors/assignor.ts';
export type {
  AssignorName,
  ConsumerOptions,
  RebalanceListener,
} from './consumer/consumer-options.ts';
export { Consumer } from './consumer/consumer.ts';
export type { OffsetAndEpoch, PolledBatch } from './consumer/consumer.ts';
export type { ConsumerRecord } from './consumer/fetched.ts';
export type { CommittedOffset, OffsetToCommit } from './consumer/group-coordinator.ts';
export type { StartingAt } from './consumer/partition-state.ts';
export type { TopicPartition } from './consumer/topic-partition.ts';
export type { QueueMessage } from './queue/queue-message.ts';
export type { Beginning } from './bus/beginning.ts';
export { Bus, connect, parseBrokers } from './bus/bus.ts';
export type { CloseOptions, ConnectOptions, ConsumeOptions } from './bus/bus.ts';
export type { Consumption, ConsumptionOptions, MessageBatch } from './bus/consumption.ts';
export type { Message } from './bus/message.ts';
export { toRecord } from './bus/outgoing.ts';
export type { OutgoingMessage } from './bus/outgoing.ts';
export type { Queue, QueueOptions } from './queue/bus-queue.ts';
export type { StandardSchema } from './bus/schema.ts';
export { serdes } from './bus/serde.ts';
export type { Serde, SerdeName } from './bus/serde.ts';
export type { BusSnapshot, BusStatus, ConsumerSnapshot, Unsubscribe } from './bus/status.ts';
export { topic } from './bus/topic.ts';
export type {
  Format,
  ReceivedAs,
  SentAs,
  Topic,
  TopicOptions,
  TypedTopicOptions,
} from './bus/topic.ts';
export type { FieldChanges, Migration, Versions } from './bus/versions.ts';
export type { Keep, TopicSettings } from './bus/topic-settings.ts';
export type { Throttle } from './cluster/broker-connection.ts';
