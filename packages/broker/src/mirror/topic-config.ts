/**
 * A mirror is a local copy of a topic from another cluster. This module builds the topic configuration of a mirror,
 * which inherits some settings from the source topic.
 */

/** Settings for retention and compaction. Every mirror gets them. */
const COPIED_KEYS = [
  'cleanup.policy',
  'delete.retention.ms',
  'max.compaction.lag.ms',
  'min.cleanable.dirty.ratio',
  'min.compaction.lag.ms',
  'retention.bytes',
] as const;

/**
 * Settings that decide which records producers may write, and how the broker stores them. Only mirrors that will later
 * accept producers get them.
 */
const PRODUCER_KEYS = [
  'compression.type',
  'max.message.bytes',
  'message.timestamp.after.max.ms',
  'message.timestamp.before.max.ms',
  'message.timestamp.type',
] as const;

/** Kafka's value for "no limit". */
const NO_LIMIT = -1;

/** The mirror's retention time is that of the source, or the time window of the mirror if the window is shorter. */
export const mirrorConfig = (
  source: ReadonlyMap<string, string>,
  windowMs: number | undefined,
  copiesProducerSettings = false,
): { readonly name: string; readonly value: string }[] => {
  const keys = [...COPIED_KEYS, ...(copiesProducerSettings ? PRODUCER_KEYS : [])];
  const copied = keys.flatMap((name) => {
    const value = source.get(name);
    return value === undefined ? [] : [{ name, value }];
  });
  // If the source does not report its retention time, the mirror needs no limit of its own, because it follows the
  // start of the source log.
  const sourceRetentionMs = Number(source.get('retention.ms') ?? NO_LIMIT);
  const retentionMs =
    windowMs === undefined
      ? sourceRetentionMs
      : sourceRetentionMs < 0
        ? windowMs
        : Math.min(sourceRetentionMs, windowMs);
  return [...copied, { name: 'retention.ms', value: String(retentionMs) }];
};
