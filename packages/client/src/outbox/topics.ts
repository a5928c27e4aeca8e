/**
 * An outbox keeps records on a local broker until they are sent to a remote server. This module creates the three
 * topics in which an outbox stores its data. Topics are used because they survive a crash and every browser tab can
 * append to them.
 */
import { ErrorCode } from '@odradek/protocol';
import { createTopics } from '../admin/topics.ts';
import type { NewTopic } from '../admin/topics.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { BrokerError } from '../errors/errors.ts';

/** The names of an outbox's topics. */
export interface OutboxTopics {
  /** The records to send, in the order in which they were appended. */
  readonly entries: string;
  /** The plans and results of the sender. The last record contains the whole state. */
  readonly journal: string;
  /**
   * Records that the server has refused, with the reason, until they are resent or discarded. The key is the local
   * offset.
   */
  readonly refused: string;
}

const OUTBOX_NAME_DEFAULT = 'odradek.outbox';
/** The only partition of each topic. A single partition keeps the order of all entries. */
export const OUTBOX_PARTITION = 0;
/** How much of the journal is kept, because callers may still ask for old results. */
const JOURNAL_BYTES = 16 * 1024 * 1024;
const FOR_EVER = { 'retention.ms': '-1', 'retention.bytes': '-1' };

export const outboxTopics = (name = OUTBOX_NAME_DEFAULT): OutboxTopics => ({
  entries: name,
  journal: `${name}.journal`,
  refused: `${name}.refused`,
});

/** Creates missing topics. Several tabs may do this at the same time. */
export async function ensureOutboxTopics(
  local: Cluster,
  { entries, journal, refused }: OutboxTopics,
): Promise<void> {
  const { topics } = await local.metadata({ topics: [entries, journal, refused] });
  const wanted: readonly NewTopic[] = [
    // Entries do not expire. The sender deletes them when they have a result.
    { name: entries, partitions: 1, configs: FOR_EVER },
    {
      name: journal,
      partitions: 1,
      configs: { 'retention.ms': '-1', 'retention.bytes': String(JOURNAL_BYTES) },
    },
    { name: refused, partitions: 1, configs: { 'cleanup.policy': 'compact' } },
  ];
  for (const topic of wanted) {
    if (topics.some(({ name, errorCode }) => name === topic.name && errorCode === 0)) continue;
    try {
      await createTopics(local, [topic], false);
    } catch (error) {
      const isThere = error instanceof BrokerError && error.code === ErrorCode.TOPIC_ALREADY_EXISTS;
      if (!isThere) throw error;
    }
  }
  for (const { name } of wanted) await local.topic(name);
}
