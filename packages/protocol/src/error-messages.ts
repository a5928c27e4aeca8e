/**
 * Provides a generic message for each Kafka error code, to be logged or shown to users.
 *
 * The client's admin functions import this file as `@odradek/protocol/error-messages`, so a web page downloads the
 * messages only when it uses those functions. An import through index.ts would add them to the first download.
 */
import { ErrorCode } from './error-codes.ts';
import type { ErrorName } from './error-codes.ts';
import { errorName } from './error-names.ts';

export function genericMessageOf(code: number): string {
  const name = errorName(code);
  return ErrorCode[name] === code ? MESSAGES[name] : `Unknown error code ${code}.`;
}

const MESSAGES: Readonly<Record<ErrorName, string>> = {
  UNKNOWN_SERVER_ERROR: 'The broker failed with an unexpected error.',
  NONE: 'No error.',
  OFFSET_OUT_OF_RANGE: 'The offset is before the start or after the end of the log.',
  CORRUPT_MESSAGE:
    'A record batch is damaged: its checksum or a length is wrong, or a record of a compacted topic has no key.',
  UNKNOWN_TOPIC_OR_PARTITION: 'The topic or partition does not exist on this broker.',
  INVALID_FETCH_SIZE: 'The size of the fetch request is not allowed.',
  LEADER_NOT_AVAILABLE: 'The partition has no leader at the moment. An election is in progress.',
  NOT_LEADER_OR_FOLLOWER:
    'This broker does not lead the partition, or has no replica of it. Refresh the metadata.',
  REQUEST_TIMED_OUT: 'The request was not completed within its timeout.',
  BROKER_NOT_AVAILABLE: 'The broker is not reachable.',
  REPLICA_NOT_AVAILABLE: "The partition's replica on this broker is not readable.",
  MESSAGE_TOO_LARGE: 'A record batch is larger than the broker or the topic allows.',
  STALE_CONTROLLER_EPOCH: 'The sender follows a controller that was replaced.',
  OFFSET_METADATA_TOO_LARGE: 'The metadata string of a committed offset is too long.',
  NETWORK_EXCEPTION: 'The connection was lost before the response arrived.',
  COORDINATOR_LOAD_IN_PROGRESS: 'The coordinator is still loading its log.',
  COORDINATOR_NOT_AVAILABLE: 'The coordinator is not available yet, or cannot write.',
  NOT_COORDINATOR: 'Another broker coordinates this group or transaction.',
  INVALID_TOPIC_EXCEPTION:
    'The topic name is invalid, or the operation is not allowed for this topic.',
  RECORD_LIST_TOO_LARGE: 'The record batches together are larger than a log segment can be.',
  NOT_ENOUGH_REPLICAS:
    'Fewer replicas are in sync than min.insync.replicas requires. No records were written.',
  NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    'The records were written, but then too few replicas were in sync to acknowledge them.',
  INVALID_REQUIRED_ACKS: 'acks must be 0, 1 or -1.',
  ILLEGAL_GENERATION: 'The generation is not the current generation of the group.',
  INCONSISTENT_GROUP_PROTOCOL:
    'The member supports no protocol that all members of the group support.',
  INVALID_GROUP_ID: 'The group id is empty or invalid.',
  UNKNOWN_MEMBER_ID: 'The group has no member with this id.',
  INVALID_SESSION_TIMEOUT:
    'The session timeout is not between group.min.session.timeout.ms and group.max.session.timeout.ms.',
  REBALANCE_IN_PROGRESS: 'The group is rebalancing. Join it again.',
  INVALID_COMMIT_OFFSET_SIZE: 'The offset commit is too large to be stored.',
  TOPIC_AUTHORIZATION_FAILED: 'The principal is not authorized for this operation on the topic.',
  GROUP_AUTHORIZATION_FAILED: 'The principal is not authorized for this operation on the group.',
  CLUSTER_AUTHORIZATION_FAILED:
    'The principal is not authorized for this operation on the cluster.',
  INVALID_TIMESTAMP: "The timestamp of a record is missing or too far from the broker's time.",
  UNSUPPORTED_SASL_MECHANISM: 'The broker does not support this SASL mechanism.',
  ILLEGAL_SASL_STATE: 'The request is not allowed in the current state of the SASL exchange.',
  UNSUPPORTED_VERSION: 'The broker does not support this version of the API.',
  TOPIC_ALREADY_EXISTS: 'A topic with this name already exists.',
  INVALID_PARTITIONS: 'The number of partitions is invalid.',
  INVALID_REPLICATION_FACTOR:
    'The replication factor is less than one or greater than the number of brokers.',
  INVALID_REPLICA_ASSIGNMENT: 'The replica assignment is invalid.',
  INVALID_CONFIG: 'A configuration value is invalid.',
  NOT_CONTROLLER: 'This node is not the active controller.',
  INVALID_REQUEST: 'The request is invalid or contradictory.',
  UNSUPPORTED_FOR_MESSAGE_FORMAT: 'The record format of the log does not support this request.',
  POLICY_VIOLATION: 'The request violates a policy of the broker.',
  OUT_OF_ORDER_SEQUENCE_NUMBER:
    'The sequence number does not follow the last batch of the producer.',
  DUPLICATE_SEQUENCE_NUMBER: 'The batch of the producer was appended already.',
  INVALID_PRODUCER_EPOCH: 'The producer epoch is older than the current epoch.',
  INVALID_TXN_STATE: 'The operation is not allowed in the current state of the transaction.',
  INVALID_PRODUCER_ID_MAPPING: 'The producer id does not belong to this transactional id.',
  INVALID_TRANSACTION_TIMEOUT:
    'The transaction timeout is greater than transaction.max.timeout.ms.',
  CONCURRENT_TRANSACTIONS: 'The previous operation on this transaction is still in progress.',
  TRANSACTION_COORDINATOR_FENCED:
    'The transaction markers came from a coordinator that was replaced.',
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
    'The principal is not authorized for this transactional id.',
  SECURITY_DISABLED: 'The broker has no authorizer.',
  OPERATION_NOT_ATTEMPTED:
    'This part of the request was not executed, because another part failed.',
  KAFKA_STORAGE_ERROR: "The broker's storage failed.",
  LOG_DIR_NOT_FOUND: 'The log directory does not exist on this broker.',
  SASL_AUTHENTICATION_FAILED: 'The credentials are invalid.',
  UNKNOWN_PRODUCER_ID:
    'The broker has no state of this producer. Its records may have been deleted.',
  REASSIGNMENT_IN_PROGRESS: 'The replicas of the partition are being reassigned.',
  DELEGATION_TOKEN_AUTH_DISABLED: 'Delegation tokens are not enabled.',
  DELEGATION_TOKEN_NOT_FOUND: 'The delegation token does not exist.',
  DELEGATION_TOKEN_OWNER_MISMATCH: 'The principal is neither the owner nor a renewer of the token.',
  DELEGATION_TOKEN_REQUEST_NOT_ALLOWED:
    'Delegation tokens cannot be managed over this kind of connection.',
  DELEGATION_TOKEN_AUTHORIZATION_FAILED:
    'The principal is not authorized for this operation on the delegation token.',
  DELEGATION_TOKEN_EXPIRED: 'The delegation token has expired.',
  INVALID_PRINCIPAL_TYPE: 'The type of principal is not supported.',
  NON_EMPTY_GROUP: 'The group still has members.',
  GROUP_ID_NOT_FOUND: 'The group does not exist.',
  FETCH_SESSION_ID_NOT_FOUND: 'The fetch session is unknown or was evicted.',
  INVALID_FETCH_SESSION_EPOCH: 'The epoch of the fetch session is not the expected one.',
  LISTENER_NOT_FOUND: 'The leader has no listener with the name that the client uses.',
  TOPIC_DELETION_DISABLED: 'Topic deletion is disabled: delete.topic.enable is false.',
  FENCED_LEADER_EPOCH: 'The leader epoch of the request is older than that of the partition.',
  UNKNOWN_LEADER_EPOCH: 'The leader epoch of the request is newer than that of this broker.',
  UNSUPPORTED_COMPRESSION_TYPE:
    'This version of the request does not support the compression codec of the records.',
  STALE_BROKER_EPOCH: 'The broker has registered again since it sent this request.',
  OFFSET_NOT_AVAILABLE: 'The new leader has no confirmed high watermark yet.',
  MEMBER_ID_REQUIRED: 'Join the group again with the member id in this response.',
  PREFERRED_LEADER_NOT_AVAILABLE: 'The preferred leader is not available.',
  GROUP_MAX_SIZE_REACHED: 'The group has the maximum number of members.',
  FENCED_INSTANCE_ID: 'Another member uses this group.instance.id now.',
  ELIGIBLE_LEADERS_NOT_AVAILABLE: 'No eligible replica is available to become the leader.',
  ELECTION_NOT_NEEDED: 'The requested leader already leads the partition.',
  NO_REASSIGNMENT_IN_PROGRESS: 'The replicas of the partition are not being reassigned.',
  GROUP_SUBSCRIBED_TO_TOPIC:
    'The group is still subscribed to the topic whose offsets should be deleted.',
  INVALID_RECORD: 'A record is invalid.',
  UNSTABLE_OFFSET_COMMIT: 'The partition has an offset in an open transaction.',
  THROTTLING_QUOTA_EXCEEDED: 'The quota for such requests is exceeded. Try again later.',
  PRODUCER_FENCED: 'A newer producer uses this transactional id now.',
  RESOURCE_NOT_FOUND: 'The requested resource does not exist.',
  DUPLICATE_RESOURCE: 'The request contains a resource more than once.',
  UNACCEPTABLE_CREDENTIAL: "The credential does not meet the broker's requirements.",
  INCONSISTENT_VOTER_SET: 'The sender or the receiver is not a voter of the quorum.',
  INVALID_UPDATE_VERSION: 'The requested feature version is invalid.',
  FEATURE_UPDATE_FAILED: 'The features could not be updated.',
  PRINCIPAL_DESERIALIZATION_FAILURE: 'The principal of a forwarded request could not be read.',
  SNAPSHOT_NOT_FOUND: 'The snapshot does not exist.',
  POSITION_OUT_OF_RANGE: 'The position is outside the snapshot.',
  UNKNOWN_TOPIC_ID: 'No topic with this id exists on this broker.',
  DUPLICATE_BROKER_REGISTRATION: 'A running broker already uses this id.',
  BROKER_ID_NOT_REGISTERED: 'No broker is registered with this id.',
  INCONSISTENT_TOPIC_ID: 'The log has another topic id than the request.',
  INCONSISTENT_CLUSTER_ID: 'The request was meant for another cluster.',
  TRANSACTIONAL_ID_NOT_FOUND: 'The transactional id does not exist.',
  FETCH_SESSION_TOPIC_ID_ERROR: 'The fetch session mixes topic names and topic ids.',
  INELIGIBLE_REPLICA: 'The proposed ISR contains a replica that is not eligible.',
  NEW_LEADER_ELECTED: 'The partition was changed as requested, but has another leader now.',
  OFFSET_MOVED_TO_TIERED_STORAGE: 'The offset has been moved to tiered storage.',
  FENCED_MEMBER_EPOCH:
    'The member epoch is not valid any more. Give up all partitions and join again.',
  UNRELEASED_INSTANCE_ID: 'Another member still uses this instance id.',
  UNSUPPORTED_ASSIGNOR: 'The group does not support the assignor.',
  STALE_MEMBER_EPOCH: 'The member epoch is outdated. The next heartbeat returns the current one.',
  MISMATCHED_ENDPOINT_TYPE: 'The request was sent to the wrong kind of endpoint.',
  UNSUPPORTED_ENDPOINT_TYPE: 'This kind of endpoint is not supported.',
  UNKNOWN_CONTROLLER_ID: 'No controller with this id exists.',
  UNKNOWN_SUBSCRIPTION_ID: 'The telemetry subscription is unknown or outdated.',
  TELEMETRY_TOO_LARGE: 'The pushed metrics are larger than the broker accepts.',
  INVALID_REGISTRATION: "The controller refused the broker's registration.",
  TRANSACTION_ABORTABLE:
    'The transaction failed. Abort it, then the transactional id can be used again.',
  INVALID_RECORD_STATE: 'The record cannot be acknowledged in its current state.',
  SHARE_SESSION_NOT_FOUND: 'The share session is unknown.',
  INVALID_SHARE_SESSION_EPOCH: 'The epoch of the share session is not the expected one.',
  FENCED_STATE_EPOCH: 'The state epoch of the share group is outdated.',
  INVALID_VOTER_KEY: "The voter's id and directory id do not match those of the receiver.",
  DUPLICATE_VOTER: 'The node is already a voter.',
  VOTER_NOT_FOUND: 'The node is not a voter.',
  INVALID_REGULAR_EXPRESSION: 'The regular expression is invalid.',
  REBOOTSTRAP_REQUIRED: "The client's metadata is too old. Start again from the bootstrap servers.",
  STREAMS_INVALID_TOPOLOGY: 'The topology is invalid.',
  STREAMS_INVALID_TOPOLOGY_EPOCH: 'The epoch of the topology is invalid.',
  STREAMS_TOPOLOGY_FENCED: 'The epoch of the topology is outdated.',
  SHARE_SESSION_LIMIT_REACHED: 'The broker has the maximum number of share sessions.',
};
