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

/** The configuration keys of a topic and of its broker that make a batch too large. */
const SIZE_LIMITS: Readonly<Record<number, readonly [ofTopic: string, ofBroker: string]>> = {
  [ErrorCode.MESSAGE_TOO_LARGE]: ['max.message.bytes', 'message.max.bytes'],
  [ErrorCode.RECORD_LIST_TOO_LARGE]: ['segment.bytes', 'log.segment.bytes'],
};

/** For a batch that a broker refuses as too large. Undefined for other errors, and if the broker has named its limit. */
export function adviceOnSize(
  code: number,
  batchBytes: number | undefined,
  detail: string | null | undefined,
): string | undefined {
  const keys = SIZE_LIMITS[code];
  if (keys === undefined || batchBytes === undefined || detail?.includes(keys[0])) return undefined;
  const advice = `the broker refuses a batch of ${batchBytes} bytes: see the topic's ${keys[0]}, which defaults to the broker's ${keys[1]}`;
  return detail ? `${advice}. The broker says: ${detail}` : advice;
}
