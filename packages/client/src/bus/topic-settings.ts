/**
 * Defines the settings with which the client creates a missing topic: its retention and its number of partitions. An
 * application specifies them when it declares the topic with `topic()` (topic.ts).
 */

import type { TopicMetadata } from '../cluster/leaders-seen.ts';

/**
 * Which records a new topic keeps:
 *
 * - 'latest': at least the latest record of each key (a compacted topic). Choose it if a record replaces earlier ones,
 *   as a row of a table does.
 * - 'forever': all records.
 * - `{ ms }`: all records of the last `ms` milliseconds. Older records may still be there, because a broker deletes
 *   many records at once.
 */
export type Keep = 'latest' | 'forever' | { readonly ms: number };

/** How a topic is created if it is missing. An existing topic stays as it is. */
export interface TopicSettings {
  /** Which records the topic keeps. By default the broker decides, and most brokers delete records after a week. */
  readonly keep?: Keep | undefined;
  /** The number of partitions; the broker's `num.partitions` when left out. */
  readonly partitions?: number | undefined;
}

/** The keys of a result of `topic()`. Programs pass it where only its name and its settings are needed. */
export const OF_TOPIC = {
  marker: 'tombstones',
  keys: [
    'name',
    'key',
    'value',
    'options',
    'tombstones',
    'merge',
    'indexes',
    'files',
    'version',
    'migrate',
    'hasSets',
    'problemOfRow',
    'topic',
    'events',
    'followedAs',
    'rowsIn',
    'tables',
    'mutations',
    'predictorFor',
    'predicted',
  ],
};

/** Creates missing topics with the settings that the program has described. */
export interface TopicCreator {
  add(topic: TopicSettings & { readonly name: string }): void;
  /** Creates those of the topics that have settings and are missing. Returns those that could not be created. */
  create(names: readonly string[]): Promise<readonly TopicMetadata[]>;
}

/**
 * How long the tombstone of a deleted key stays in a topic with `keep: 'latest'`. A reader that was away for longer may
 * not learn that the key was deleted. Kafka's default is a day, which is short for a browser that works offline.
 */
const TOMBSTONES_MS = 30 * 24 * 60 * 60 * 1000;
/**
 * A broker removes replaced records only from closed segments. By default it closes a small one after a week, and every
 * new reader would load all records of that week.
 */
const SEGMENT_MS = 60 * 60 * 1000;

/** Kafka's configuration keys for `keep`. */
export function configsOf({ keep }: TopicSettings): Readonly<Record<string, string>> {
  if (keep === undefined) return {};
  if (keep === 'latest')
    return {
      'cleanup.policy': 'compact',
      'delete.retention.ms': String(TOMBSTONES_MS),
      'segment.ms': String(SEGMENT_MS),
    };
  return keep === 'forever'
    ? { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' }
    : { 'cleanup.policy': 'delete', 'retention.ms': String(keep.ms) };
}

/** Throws RangeError for settings that no broker accepts. A wrong one is rejected here, not by a server much later. */
export function checkSettings(
  topic: string,
  { keep, partitions, version }: TopicSettings & { readonly version?: number | undefined },
): void {
  const isKnown =
    keep === undefined || keep === 'latest' || keep === 'forever' || isCount(keep?.ms);
  if (!isKnown)
    throw new RangeError(
      `${topic}: \`keep\` is ${JSON.stringify(keep)}: use 'latest', 'forever' or { ms: a number of milliseconds }`,
    );
  for (const [name, count] of Object.entries({ partitions, version }))
    if (count !== undefined && !isCount(count))
      throw new RangeError(`${topic}: \`${name}\` is ${count}: use a number from 1 on`);
}

const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) > 0;
