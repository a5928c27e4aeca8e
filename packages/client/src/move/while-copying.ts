/**
 * Temporary settings of a moved topic's copy, until clients switch to the target cluster. With them, the copy accepts records
 * with old timestamps and keeps those timestamps. `finishTopic` recognises these values and replaces them with those of the
 * source. A room server recognises them, too, and does not start.
 */

/** It is as good as no limit, and differs from what earlier releases have set. Their copies must keep opening, even if the move has never ended. */
export const COPYING_MARK = '9000000000000000';

/** The first of these keys that the target accepts gets the mark. Apache Kafka before 3.6 has only the second. */
export const MARKED_KEYS = [
  'message.timestamp.before.max.ms',
  'message.timestamp.difference.max.ms',
] as const;

export const WHILE_COPYING: Readonly<Record<string, string>> = {
  'message.timestamp.type': 'CreateTime',
  'message.timestamp.before.max.ms': COPYING_MARK,
  'message.timestamp.after.max.ms': '9223372036854775807',
};

/** The same, as release 0.3.0 and earlier ones have set them. */
export const WHILE_COPYING_BEFORE: typeof WHILE_COPYING = {
  ...WHILE_COPYING,
  'message.timestamp.before.max.ms': '9223372036854775807',
};
