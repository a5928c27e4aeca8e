/**
 * An outbox stores records locally, and its sender uploads them to a server (docs/guides/outbox.md). The sender writes each of
 * its decisions to a journal as an event. This file defines the ledger: the sender's state, which results from
 * replaying these events.
 *
 * To get each record stored on the server exactly once, the sender works in three steps:
 *
 * 1. It writes a plan to the journal (the event `planned`): the batches to send, with their producer id and sequence
 *    numbers.
 * 2. It sends the batches, with at most one in flight per partition. After a failure, it resends the same batches with
 *    the same sequence numbers, so the server recognises any that it has already stored (KIP-98).
 * 3. When every batch has a result, it writes the results to the journal (the event `settled`).
 */
import { partitionKey } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import type { Identity } from '../producer/producer.machine.ts';
import { KEPT_ENTRIES_MAX, sentByPartition, withSent, without } from './sent-history.ts';
import type { SentBatch, SentHistory } from './sent-history.ts';

export interface PlannedBatch {
  readonly topic: string;
  readonly partition: number;
  readonly baseSequence: number;
  /** The local offsets of the entries, rising. */
  readonly locals: readonly number[];
  /** Where the partition ended at the time of the plan. A search for the batch starts there. */
  readonly upstreamEnd: number;
}

export interface Plan {
  /** The local offset after the last entry of the plan. */
  readonly end: number;
  readonly batches: readonly PlannedBatch[];
  /** Entries that the server would not accept. */
  readonly refused: readonly RefusedEntry[];
}

export interface SenderIdentity extends Identity {
  /** The first sequence number in each partition (own-batch.ts). Earlier versions do not write it, and begin at 0. */
  readonly firstSequence?: number;
}

export interface RefusedEntry {
  readonly local: number;
  /** Kafka's name of the error. */
  readonly errorName: string;
  readonly reason: string;
}

interface KnownPartition {
  readonly nextSequence: number;
  /**
   * The offset after the last record that was sent. If the server's log ends before it, the server has lost records.
   */
  readonly endOffset: number;
  /** The largest number of entries in a batch, after the server has rejected a larger one. */
  readonly batchMax?: number;
  /** The server's time when the last batch was sent, if it is known. */
  readonly sentAtMs?: number;
  /** No record below `endOffset` had a later timestamp. It is noted only if the user may not read the topic. */
  readonly latestMs?: number;
  /** No record below `endOffset` had a later leader epoch. It is noted as `latestMs` is. */
  readonly leaderEpoch?: number;
}

interface KnownTopic {
  readonly topicId: string;
  readonly partitions: Readonly<Record<number, KnownPartition>>;
}

export interface Ledger extends SentHistory {
  /** All entries below this local offset have a result, except for those in `again`. */
  readonly position: number;
  /** Entries below the position that must be sent first: local offsets, rising. */
  readonly again: readonly number[];
  readonly clusterId: string | null;
  readonly identity: SenderIdentity | null;
  readonly topics: Readonly<Record<string, KnownTopic>>;
  readonly plan: Plan | null;
  readonly sentCount: number;
  readonly refusedCount: number;
}

export type JournalEvent =
  | { readonly type: 'planned'; readonly plan: Plan; readonly clusterId: string | null }
  | {
      readonly type: 'settled';
      readonly sent: readonly SentBatch[];
      readonly refused: readonly RefusedEntry[];
      /** Entries without a result, which are planned again. */
      readonly unsettled: readonly number[];
      /** Batches to split: they were too large for the server, or the server has refused one of their records. */
      readonly tooLarge: readonly PlannedBatch[];
      /** The server does not know the producer id any more. The next plan needs another one. */
      readonly isIdentityLost: boolean;
      /** The server's time when the batches were sent, if it is known. */
      readonly sentAtMs?: number;
      /** As in `KnownPartition`, by `partitionKey`. */
      readonly latestMs?: Readonly<Record<string, number>>;
      readonly leaderEpochs?: Readonly<Record<string, number>>;
    }
  | { readonly type: 'identity.taken'; readonly identity: SenderIdentity }
  /** The application has accepted that the server belongs to another cluster now. */
  | { readonly type: 'cluster.changed'; readonly clusterId: string }
  | { readonly type: 'topic.seen'; readonly topic: string; readonly topicId: string }
  /** The server does not have the topic any more. The application was told which records it had. */
  | { readonly type: 'topic.missing'; readonly topic: string }
  | {
      /** The server's log lacks records that the server had acknowledged. */
      readonly type: 'server.wentBack';
      readonly topic: string;
      readonly partition: number;
      /** The kept batches that end after this offset are lost, and are sent again. */
      readonly endOffset: number;
      /** The batches from this offset on may be lost too. They are forgotten. */
      readonly doubtedFrom?: number;
    };

const SEQUENCES = 2 ** 31;

export const EMPTY_LEDGER: Ledger = {
  position: 0,
  again: [],
  clusterId: null,
  identity: null,
  topics: {},
  plan: null,
  kept: [],
  sentCount: 0,
  refusedCount: 0,
};

/**
 * Returns the ledger after an event. Only this function applies events to the ledger. It is pure, like all functions
 * here.
 */
export function replay(ledger: Ledger, event: JournalEvent): Ledger {
  switch (event.type) {
    case 'planned':
      return { ...ledger, plan: event.plan, clusterId: event.clusterId };
    case 'settled':
      return settled(ledger, event);
    case 'identity.taken':
      // The sequence numbers of a new producer id start again in each partition.
      return {
        ...ledger,
        identity: event.identity,
        topics: mapPartitions(ledger.topics, (known) => ({
          ...known,
          nextSequence: event.identity.firstSequence ?? 0,
        })),
      };
    case 'cluster.changed':
      // In the new cluster, the producer id may belong to another producer, whose batches would pass for these.
      return { ...ledger, clusterId: event.clusterId, identity: null };
    case 'topic.seen':
      // With another id it is another topic of the same name, so nothing is known about it.
      return ledger.topics[event.topic]?.topicId === event.topicId
        ? ledger
        : {
            ...ledger,
            topics: {
              ...ledger.topics,
              [event.topic]: { topicId: event.topicId, partitions: {} },
            },
            ...without(ledger, ({ topic }) => topic === event.topic),
          };
    case 'topic.missing':
      return { ...ledger, ...without(ledger, ({ topic }) => topic === event.topic) };
    case 'server.wentBack':
      return wentBack(ledger, event);
  }
}

export const partitionOf = (
  ledger: Ledger,
  topic: string,
  partition: number,
): KnownPartition | undefined => ledger.topics[topic]?.partitions[partition];

/** Whether the event tells that the server may lack records that it had acknowledged for this topic. */
export const isLossOf = (event: JournalEvent, topic: string): boolean =>
  (event.type === 'topic.seen' ||
    event.type === 'topic.missing' ||
    event.type === 'server.wentBack') &&
  event.topic === topic;

/** The sender needs no entries below this offset. */
export const heldFrom = ({ position, again, kept }: Ledger): number =>
  Math.min(position, again[0] ?? position, ...kept.map(({ locals }) => locals[0] ?? position));

function settled(
  ledger: Ledger,
  {
    sent,
    refused,
    unsettled,
    tooLarge,
    isIdentityLost,
    sentAtMs,
    latestMs: latest = {},
    leaderEpochs = {},
  }: Extract<JournalEvent, { type: 'settled' }>,
): Ledger {
  const { plan } = ledger;
  if (plan === null) throw new Error('results without a plan');
  const finished = new Set([
    ...sent.flatMap(({ locals }) => locals),
    ...refused.map(({ local }) => local),
  ]);
  const again = [...ledger.again.filter((local) => !finished.has(local)), ...unsettled];
  let { topics } = ledger;
  for (const { topic, partition, baseOffset, locals } of sent) {
    const batch = plan.batches.find((each) => each.topic === topic && each.partition === partition);
    const { batchMax, endOffset = 0 } = topics[topic]?.partitions[partition] ?? {};
    const grown = batchMax === undefined ? undefined : batchMax * 2;
    const latestMs = latest[partitionKey(topic, partition)];
    const leaderEpoch = leaderEpochs[partitionKey(topic, partition)];
    topics = withPartition(topics, topic, partition, {
      nextSequence: ((batch?.baseSequence ?? 0) + locals.length) % SEQUENCES,
      endOffset: baseOffset < 0 ? endOffset : Math.max(endOffset, baseOffset + locals.length),
      ...(grown !== undefined && grown < KEPT_ENTRIES_MAX && { batchMax: grown }),
      ...(sentAtMs !== undefined && { sentAtMs }),
      ...(latestMs !== undefined && { latestMs }),
      ...(leaderEpoch !== undefined && { leaderEpoch }),
    });
  }
  for (const { topic, partition, baseSequence, locals } of tooLarge) {
    topics = withPartition(topics, topic, partition, {
      ...topics[topic]?.partitions[partition],
      nextSequence: baseSequence,
      endOffset: topics[topic]?.partitions[partition]?.endOffset ?? 0,
      batchMax: Math.max(1, locals.length >> 1),
    });
  }
  return {
    ...ledger,
    topics,
    plan: null,
    identity: isIdentityLost ? null : ledger.identity,
    position: Math.max(ledger.position, plan.end),
    again: [...new Set(again)].sort((a, b) => a - b),
    ...withSent(ledger, sent),
    sentCount: ledger.sentCount + sent.reduce((sum, { locals }) => sum + locals.length, 0),
    refusedCount: ledger.refusedCount + refused.length,
  };
}

function wentBack(
  ledger: Ledger,
  event: Extract<JournalEvent, { type: 'server.wentBack' }>,
): Ledger {
  const { topic, partition, endOffset } = event;
  const heldTo = Math.min(endOffset, event.doubtedFrom ?? endOffset);
  const isHere = (sent: TopicPartition): boolean =>
    sent.topic === topic && sent.partition === partition;
  const lost = ledger.kept
    .filter((batch) => isHere(batch) && batch.baseOffset + batch.locals.length > endOffset)
    .flatMap(({ baseOffset, locals }) => locals.slice(Math.max(0, endOffset - baseOffset)));
  return {
    ...ledger,
    ...without(ledger, (sent) => isHere(sent) && sent.baseOffset + sent.count > heldTo),
    again: [...new Set([...ledger.again, ...lost])].sort((a, b) => a - b),
    sentCount: ledger.sentCount - lost.length,
    // The server's memory of sequence numbers is as old as its log, so a new producer id is needed.
    identity: null,
    topics: withPartition(ledger.topics, topic, partition, { nextSequence: 0, endOffset: heldTo }),
  };
}

/**
 * A ledger of an earlier version knows of the batches before the kept ones only that they exist. Each partition gets
 * one span for them, which ends where its kept batches begin.
 */
export function upgraded(ledger: Ledger): Ledger {
  const keptCount = ledger.kept.reduce((sum, { locals }) => sum + locals.length, 0);
  if (ledger.older !== undefined || ledger.sentCount <= keptCount) return ledger;
  const kept = sentByPartition(ledger);
  const older = Object.entries(ledger.topics).flatMap(([topic, { partitions }]) =>
    Object.entries(partitions).flatMap(([index, { endOffset }]) => {
      const partition = Number(index);
      const next = kept.get(partitionKey(topic, partition))?.[0];
      const last = (next?.first ?? ledger.position) - 1;
      const baseOffset = (next?.baseOffset ?? endOffset) - 1;
      return baseOffset < 0 || last < 0
        ? []
        : { topic, partition, first: 0, last, baseOffset, count: 1 };
    }),
  );
  return { ...ledger, older };
}

type Topics = Ledger['topics'];

const withPartition = (
  topics: Topics,
  topic: string,
  partition: number,
  known: KnownPartition,
): Topics => ({
  ...topics,
  [topic]: {
    topicId: topics[topic]?.topicId ?? '',
    partitions: { ...topics[topic]?.partitions, [partition]: known },
  },
});

const mapPartitions = (topics: Topics, change: (known: KnownPartition) => KnownPartition): Topics =>
  Object.fromEntries(
    Object.entries(topics).map(([name, { topicId, partitions }]) => [
      name,
      {
        topicId,
        partitions: Object.fromEntries(
          Object.entries(partitions).map(([index, known]) => [index, change(known)]),
        ),
      },
    ]),
  );
