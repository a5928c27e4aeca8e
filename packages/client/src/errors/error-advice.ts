/**
 * Short explanations for Kafka error codes whose names are unclear. To keep the browser bundle small, only errors that
 * producers and consumers receive are covered. `errorInfo` in the protocol package explains all error codes.
 */
import { ErrorCode } from '@odradek/protocol/basics';

const TOO_FEW_REPLICAS = 'fewer replicas are in sync than min.insync.replicas requires';

const ADVICE: Readonly<Record<number, string>> = {
  [ErrorCode.UNKNOWN_SERVER_ERROR]: 'the broker failed: see its log',
  [ErrorCode.OFFSET_OUT_OF_RANGE]: 'the offset is not in the log',
  [ErrorCode.CORRUPT_MESSAGE]: 'the batch is damaged, or a record for a compacted topic has no key',
  [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]:
    'there is no such topic or partition: create it, or set mayCreateTopics (and auto.create.topics.enable)',
  [ErrorCode.LEADER_NOT_AVAILABLE]: 'the partition has no leader: start its brokers',
  [ErrorCode.MESSAGE_TOO_LARGE]: "larger than the topic's max.message.bytes: raise it",
  [ErrorCode.INVALID_TOPIC_EXCEPTION]: "use letters, digits, '.', '_' and '-' in the topic's name",
  [ErrorCode.NOT_ENOUGH_REPLICAS]: TOO_FEW_REPLICAS,
  [ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND]: TOO_FEW_REPLICAS,
};

export const adviceOn = (code: number): string | undefined => ADVICE[code];
