/** KafkaJS's constants. For each enum of KafkaJS, this file exports a plain object and a type with the same name. */
import {
  ACL_ANY,
  ACL_MATCH,
  ACL_OPERATIONS,
  ACL_PATTERN_TYPES,
  ACL_PERMISSIONS,
  ACL_RESOURCE_TYPES,
} from '@odradek/protocol';
import type { CompressionName } from '@odradek/protocol';

type Values<T> = T[keyof T];

/** For the options `logLevel` and `logCreator`. */
export const logLevel = { NOTHING: 0, ERROR: 1, WARN: 2, INFO: 4, DEBUG: 5 } as const;
export type logLevel = Values<typeof logLevel>;

/** For the option `compression` of `send`. */
export const CompressionTypes = { None: 0, GZIP: 1, Snappy: 2, LZ4: 3, ZSTD: 4 } as const;
export type CompressionTypes = Values<typeof CompressionTypes>;

/**
 * The object in which applications register KafkaJS's plugins for Snappy, LZ4 and ZSTD. This client has all codecs
 * built in. It accepts assignments and ignores them, so that existing code keeps working.
 */
export const CompressionCodecs: Record<number, unknown> = {
  get [CompressionTypes.GZIP]() {
    return undefined;
  },
  set [CompressionTypes.GZIP](_codec) {},
  get [CompressionTypes.Snappy]() {
    return undefined;
  },
  set [CompressionTypes.Snappy](_codec) {},
  get [CompressionTypes.LZ4]() {
    return undefined;
  },
  set [CompressionTypes.LZ4](_codec) {},
  get [CompressionTypes.ZSTD]() {
    return undefined;
  },
  set [CompressionTypes.ZSTD](_codec) {},
};

export const ConfigResourceTypes = {
  UNKNOWN: 0,
  TOPIC: 2,
  BROKER: 4,
  BROKER_LOGGER: 8,
} as const;
export type ConfigResourceTypes = Values<typeof ConfigResourceTypes>;

export const ConfigSource = {
  UNKNOWN: 0,
  TOPIC_CONFIG: 1,
  DYNAMIC_BROKER_CONFIG: 2,
  DYNAMIC_DEFAULT_BROKER_CONFIG: 3,
  STATIC_BROKER_CONFIG: 4,
  DEFAULT_CONFIG: 5,
  DYNAMIC_BROKER_LOGGER_CONFIG: 6,
} as const;
export type ConfigSource = Values<typeof ConfigSource>;

const FILTER_CODES = { UNKNOWN: 0, ANY: ACL_ANY } as const;
// KafkaJS lacks the codes that Kafka has added since.
const { USER: _user, ...resourceTypes } = ACL_RESOURCE_TYPES;
const {
  CREATE_TOKENS: _create,
  DESCRIBE_TOKENS: _describe,
  TWO_PHASE_COMMIT: _commit,
  ...operations
} = ACL_OPERATIONS;

export const AclResourceTypes = { ...FILTER_CODES, ...resourceTypes } as const;
export type AclResourceTypes = Values<typeof AclResourceTypes>;

export const AclPermissionTypes = { ...FILTER_CODES, ...ACL_PERMISSIONS } as const;
export type AclPermissionTypes = Values<typeof AclPermissionTypes>;

export const AclOperationTypes = { ...FILTER_CODES, ...operations } as const;
export type AclOperationTypes = Values<typeof AclOperationTypes>;

export const ResourcePatternTypes = {
  ...FILTER_CODES,
  MATCH: ACL_MATCH,
  ...ACL_PATTERN_TYPES,
} as const;
export type ResourcePatternTypes = Values<typeof ResourcePatternTypes>;

/** Codec names by compression type. `undefined` stands for no compression. */
export const CODEC_NAMES: readonly (CompressionName | undefined)[] = [
  undefined,
  'gzip',
  'snappy',
  'lz4',
  'zstd',
];

/** Special values of KafkaJS's offsets. */
export const LATEST_OFFSET = -1;
export const EARLIEST_OFFSET = -2;

export const producerEvents = {
  CONNECT: 'producer.connect',
  DISCONNECT: 'producer.disconnect',
  REQUEST: 'producer.network.request',
  REQUEST_TIMEOUT: 'producer.network.request_timeout',
  REQUEST_QUEUE_SIZE: 'producer.network.request_queue_size',
} as const;

export const adminEvents = {
  CONNECT: 'admin.connect',
  DISCONNECT: 'admin.disconnect',
  REQUEST: 'admin.network.request',
  REQUEST_TIMEOUT: 'admin.network.request_timeout',
  REQUEST_QUEUE_SIZE: 'admin.network.request_queue_size',
} as const;

export const consumerEvents = {
  HEARTBEAT: 'consumer.heartbeat',
  COMMIT_OFFSETS: 'consumer.commit_offsets',
  GROUP_JOIN: 'consumer.group_join',
  FETCH: 'consumer.fetch',
  FETCH_START: 'consumer.fetch_start',
  START_BATCH_PROCESS: 'consumer.start_batch_process',
  END_BATCH_PROCESS: 'consumer.end_batch_process',
  CONNECT: 'consumer.connect',
  DISCONNECT: 'consumer.disconnect',
  STOP: 'consumer.stop',
  CRASH: 'consumer.crash',
  REBALANCING: 'consumer.rebalancing',
  RECEIVED_UNSUBSCRIBED_TOPICS: 'consumer.received_unsubscribed_topics',
  REQUEST: 'consumer.network.request',
  REQUEST_TIMEOUT: 'consumer.network.request_timeout',
  REQUEST_QUEUE_SIZE: 'consumer.network.request_queue_size',
} as const;
