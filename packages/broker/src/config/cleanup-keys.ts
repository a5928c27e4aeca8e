/**
 * The settings of a topic that decide when its records are removed. A client that may read the topic may also read
 * these, because it cannot keep a correct copy without them.
 */
export const CLEANUP_KEYS: readonly string[] = [
  'cleanup.policy',
  'delete.retention.ms',
  'max.compaction.lag.ms',
  'min.cleanable.dirty.ratio',
  'min.compaction.lag.ms',
  'retention.bytes',
  'retention.ms',
];

/** Readers may see it, too. Earlier releases refuse their whole request if it names this key. */
export const ERASE_KEY = 'odradek.erase.request';
