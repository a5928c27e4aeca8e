/**
 * Temporary settings of a moved topic's copy, until clients switch to the target cluster. With them, the copy accepts records
 * with old timestamps and keeps those timestamps. `finishTopic` recognises these values and replaces them with those of the
 * source. A room server recognises them, too, and does not start.
 */
export const WHILE_COPYING: Readonly<Record<string, string>> = {
  'message.timestamp.type': 'CreateTime',
  'message.timestamp.before.max.ms': '9223372036854775807',
  'message.timestamp.after.max.ms': '9223372036854775807',
};
