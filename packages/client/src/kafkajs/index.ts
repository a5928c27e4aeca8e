/**
 * Exports the parts of KafkaJS's API that are the same in Node.js and in browsers. `@odradek/node/kafkajs` and
 * `@odradek/web/kafkajs` add what depends on the platform: the network connections, and the class for binary keys and
 * values (`Buffer` in Node.js, `PortableBuffer` in browsers).
 */
export {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  CompressionCodecs,
  CompressionTypes,
  ConfigResourceTypes,
  ConfigSource,
  ResourcePatternTypes,
  logLevel,
} from './constants.ts';
/** Error codes by Kafka's names. */
export { ErrorCode as ErrorCodes } from '@odradek/protocol';
export { assignerProtocolFor, PartitionAssigners } from './assigners.ts';
export type { AssignerProtocolOf } from './assigners.ts';
export { PortableBuffer } from './bytes.ts';
export {
  KafkaJSAggregateError,
  KafkaJSAlterPartitionReassignmentsError,
  KafkaJSBrokerNotFound,
  KafkaJSConnectionClosedError,
  KafkaJSConnectionError,
  KafkaJSCreateTopicError,
  KafkaJSDeleteGroupsError,
  KafkaJSDeleteTopicRecordsError,
  KafkaJSError,
  KafkaJSFetcherRebalanceError,
  KafkaJSGroupCoordinatorNotFound,
  KafkaJSInvalidLongError,
  KafkaJSInvalidVarIntError,
  KafkaJSInvariantViolation,
  KafkaJSLockTimeout,
  KafkaJSMemberIdRequired,
  KafkaJSMetadataNotLoaded,
  KafkaJSNoBrokerAvailableError,
  KafkaJSNonRetriableError,
  KafkaJSNotImplemented,
  KafkaJSNumberOfRetriesExceeded,
  KafkaJSOffsetOutOfRange,
  KafkaJSPartialMessageError,
  KafkaJSProtocolError,
  KafkaJSRequestTimeoutError,
  KafkaJSSASLAuthenticationError,
  KafkaJSServerDoesNotSupportApiKey,
  KafkaJSStaleTopicMetadataAssignment,
  KafkaJSTimeout,
  KafkaJSTopicMetadataNotLoaded,
  KafkaJSUnsupportedMagicByteInMessageSet,
} from './errors.ts';
export type { DeleteGroupsResult } from './errors.ts';
export type { KafkaJSHost } from './host.ts';
export { KafkaApi } from './kafka.ts';
/** @deprecated Use KafkaApi. */
export { KafkaApi as KafkaFace } from './kafka.ts';
export { Partitioners } from './partitioners.ts';
export { ConnectionSocket, urlOf } from './socket.ts';
export type { SocketFactoryArgs, SocketUrl } from './socket.ts';
export type * from './types.ts';
