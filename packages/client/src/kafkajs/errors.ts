/**
 * Defines KafkaJS's error classes. They have the same names and fields as in KafkaJS, because applications check them.
 * Many of these errors have a `cause`: the original error of Odradek's own client.
 */
export interface KafkaJSErrorOptions {
  readonly retriable?: boolean;
  readonly cause?: unknown;
}

/** The base class of most errors. `retriable` is true if the same call may succeed later. */
export class KafkaJSError extends Error {
  override name = 'KafkaJSError';
  readonly retriable: boolean;
  readonly helpUrl?: string;
  declare readonly cause?: Error;

  constructor(error: Error | string, { retriable = true, cause }: KafkaJSErrorOptions = {}) {
    super(typeof error === 'string' ? error : error.message, cause === undefined ? {} : { cause });
    this.retriable = retriable;
  }
}

/** The call failed, and the same call would fail again. */
export class KafkaJSNonRetriableError extends KafkaJSError {
  override name = 'KafkaJSNonRetriableError';

  constructor(error: Error | string, { cause }: { readonly cause?: unknown } = {}) {
    super(error, { retriable: false, cause });
  }
}

export interface ProtocolErrorInfo {
  readonly type: string;
  readonly code: number;
  readonly retriable: boolean;
  readonly message: string;
  readonly cause?: unknown;
}

/** An error with one of Kafka's error codes. `type` is the code's name, for example `NOT_LEADER_FOR_PARTITION`. */
export class KafkaJSProtocolError extends KafkaJSError {
  override name = 'KafkaJSProtocolError';
  readonly type: string;
  readonly code: number;

  constructor({ message, type, code, retriable, cause }: ProtocolErrorInfo) {
    super(message, { retriable, cause });
    this.type = type;
    this.code = code;
  }
}

/** A topic could not be created. */
export class KafkaJSCreateTopicError extends KafkaJSProtocolError {
  override name = 'KafkaJSCreateTopicError';
  readonly topic: string;

  constructor(info: ProtocolErrorInfo, topic: string) {
    super(info);
    this.topic = topic;
  }
}

/** All retries failed. The last error is the `cause`. */
export class KafkaJSNumberOfRetriesExceeded extends KafkaJSNonRetriableError {
  override name = 'KafkaJSNumberOfRetriesExceeded';
  readonly retryCount: number;
  readonly retryTime: number;

  constructor(error: Error, { retryCount, retryTime }: { retryCount: number; retryTime: number }) {
    super(error, { cause: error });
    this.retryCount = retryCount;
    this.retryTime = retryTime;
  }
}

/** No connection to a broker could be opened, or a connection was lost. */
export class KafkaJSConnectionError extends KafkaJSError {
  override name = 'KafkaJSConnectionError';
  readonly broker: string | undefined;
  readonly code: string | undefined;

  constructor(
    error: Error | string,
    { broker, code, cause }: { broker?: string; code?: string; cause?: unknown } = {},
  ) {
    super(error, { cause });
    this.broker = broker;
    this.code = code;
  }
}

/** A broker did not answer within `requestTimeout`. It may have carried out the request. */
export class KafkaJSRequestTimeoutError extends KafkaJSError {
  override name = 'KafkaJSRequestTimeoutError';
  readonly broker: string | undefined;

  constructor(error: Error | string, options: { broker?: string; cause?: unknown } = {}) {
    super(error, { cause: options.cause });
    this.broker = options.broker;
  }
}

/** The broker rejected the login, or does not offer the mechanism. */
export class KafkaJSSASLAuthenticationError extends KafkaJSNonRetriableError {
  override name = 'KafkaJSSASLAuthenticationError';
}

/** The broker is too old for the request. */
export class KafkaJSServerDoesNotSupportApiKey extends KafkaJSNonRetriableError {
  override name = 'KafkaJSServerDoesNotSupportApiKey';
}

/** Thrown for features that this module does not have, such as ACLs. */
export class KafkaJSNotImplemented extends KafkaJSNonRetriableError {
  override name = 'KafkaJSNotImplemented';
}

export interface DeleteGroupsResult {
  readonly groupId: string;
  readonly errorCode?: number;
  readonly error?: KafkaJSProtocolError;
}

/** Some groups could not be deleted. `groups` has one entry for each of them. */
export class KafkaJSDeleteGroupsError extends KafkaJSError {
  override name = 'KafkaJSDeleteGroupsError';
  readonly groups: readonly DeleteGroupsResult[];

  constructor(error: Error | string, groups: readonly DeleteGroupsResult[] = []) {
    super(error);
    this.groups = groups;
  }
}

export interface DeleteRecordsFailure {
  readonly partition: number;
  readonly offset: string;
  readonly error: KafkaJSError;
}

/** Records of some partitions could not be deleted. `partitions` has one entry for each of them. */
export class KafkaJSDeleteTopicRecordsError extends KafkaJSError {
  override name = 'KafkaJSDeleteTopicRecordsError';
  readonly partitions: readonly DeleteRecordsFailure[];

  constructor({ partitions }: { readonly partitions: readonly DeleteRecordsFailure[] }) {
    super('Error while deleting records', {
      retriable: partitions.every(({ error }) => error.retriable),
      cause: partitions[0]?.error,
    });
    this.partitions = partitions;
  }
}

/** Several errors of one call. */
export class KafkaJSAggregateError extends Error {
  override name = 'KafkaJSAggregateError';
  readonly errors: readonly (Error | string)[];

  constructor(message: Error | string, errors: readonly (Error | string)[]) {
    super(typeof message === 'string' ? message : message.message, { cause: errors[0] });
    this.errors = errors;
  }
}

// KafkaJS throws the errors below, but this module never does. They exist so that code that names them compiles and
// runs.

export class KafkaJSOffsetOutOfRange extends KafkaJSProtocolError {
  override name = 'KafkaJSOffsetOutOfRange';
  readonly topic: string;
  readonly partition: number;

  constructor(
    info: ProtocolErrorInfo,
    topicPartition: { readonly topic: string; partition: number },
  ) {
    super(info);
    this.topic = topicPartition.topic;
    this.partition = topicPartition.partition;
  }
}
export class KafkaJSGroupCoordinatorNotFound extends KafkaJSNonRetriableError {
  override name = 'KafkaJSGroupCoordinatorNotFound';
}
export class KafkaJSBrokerNotFound extends KafkaJSError {
  override name = 'KafkaJSBrokerNotFound';
}
export class KafkaJSConnectionClosedError extends KafkaJSConnectionError {
  override name = 'KafkaJSConnectionClosedError';
}
export class KafkaJSMetadataNotLoaded extends KafkaJSError {
  override name = 'KafkaJSMetadataNotLoaded';
}
export class KafkaJSTopicMetadataNotLoaded extends KafkaJSMetadataNotLoaded {
  override name = 'KafkaJSTopicMetadataNotLoaded';
}
export class KafkaJSStaleTopicMetadataAssignment extends KafkaJSError {
  override name = 'KafkaJSStaleTopicMetadataAssignment';
}
export class KafkaJSNoBrokerAvailableError extends KafkaJSError {
  override name = 'KafkaJSNoBrokerAvailableError';
}
export class KafkaJSAlterPartitionReassignmentsError extends KafkaJSProtocolError {
  override name = 'KafkaJSAlterPartitionReassignmentsError';
}
export class KafkaJSPartialMessageError extends KafkaJSNonRetriableError {
  override name = 'KafkaJSPartialMessageError';
}
export class KafkaJSTimeout extends KafkaJSNonRetriableError {
  override name = 'KafkaJSTimeout';
}
export class KafkaJSLockTimeout extends KafkaJSTimeout {
  override name = 'KafkaJSLockTimeout';
}
export class KafkaJSUnsupportedMagicByteInMessageSet extends KafkaJSNonRetriableError {
  override name = 'KafkaJSUnsupportedMagicByteInMessageSet';
}
export class KafkaJSInvariantViolation extends KafkaJSNonRetriableError {
  override name = 'KafkaJSInvariantViolation';
}
export class KafkaJSInvalidVarIntError extends KafkaJSNonRetriableError {
  override name = 'KafkaJSInvalidVarIntError';
}
export class KafkaJSInvalidLongError extends KafkaJSNonRetriableError {
  override name = 'KafkaJSInvalidLongError';
}
export class KafkaJSFetcherRebalanceError extends Error {
  override name = 'KafkaJSFetcherRebalanceError';
}
export class KafkaJSMemberIdRequired extends KafkaJSProtocolError {
  override name = 'KafkaJSMemberIdRequired';
}
