/**
 * Runs the switch-over, the last step of moving topics to another cluster (docs/operating/move.md). It first pauses the topics in
 * the source cluster, so that producers can no longer write to them and consumer groups give up their partitions. It
 * then copies the remaining records and the groups' committed offsets to the target cluster. If anything fails, it
 * lifts the pause, so that clients can continue in the source cluster.
 */
import type { AbortSignalLike } from '@odradek/ports';
import { Admin } from '../admin/admin.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { keyOf } from '../consumer/topic-partition.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { asError } from '../errors/errors.ts';
import { pause } from '../errors/retry.ts';
import type { GroupOffsets } from './group-offsets.ts';
import { MoveRefused } from './move-refused.ts';
import { isReading, logEnds, setPaused } from './paused-topics.ts';
import { copyErasure, finishTopic } from './target-topic.ts';

const REPORT_AFTER_MS = 5000;
/** An app's servers keep its partitions until they stop. It has no records, so they have nothing to commit. */
const SHARES_TOPIC = /^odradek\.rooms\.[a-z0-9-]+\.shares$/;

export interface SwitchOptions {
  readonly source: Cluster;
  readonly target: Cluster;
  readonly topics: readonly string[];
  readonly withSameOffsets: ReadonlySet<string>;
  readonly partitions: readonly TopicPartition[];
  readonly groups: GroupOffsets;
  readonly copiedTo: (partition: TopicPartition) => number | undefined;
  /** Copies what the source has now. */
  readonly copy: () => Promise<void>;
  readonly notify: (text: string) => void;
  readonly signal: AbortSignalLike;
}

export async function switchOver(options: SwitchOptions): Promise<void> {
  const { source, target, topics, groups, notify } = options;
  try {
    await setPaused(source, topics, true);
    await refuseNewPartitions(options);
    await copyRest(options);
    await awaitReaders(options);
    await groups.copy({ isLast: true });
    for (const topic of topics) await finishTopic(new Admin(source), new Admin(target), topic);
    for (const topic of topics.filter((it) => options.withSameOffsets.has(it)))
      await copyErasure(new Admin(source), new Admin(target), topic, notify);
  } catch (error) {
    await setPaused(source, topics, false).catch((cause: unknown) =>
      notify(
        `the topics are still paused at the source (${asError(cause).message}). To continue there: odradek topic alter TOPIC --unset odradek.paused`,
      ),
    );
    throw error;
  }
}

/** Refuses the switch if a topic has got more partitions since the move began. */
async function refuseNewPartitions({ source, topics, partitions }: SwitchOptions): Promise<void> {
  for (const topic of topics) {
    const { length } = (await source.topic(topic)).partitions;
    if (length !== partitions.filter((it) => it.topic === topic).length)
      throw new MoveRefused(
        `${topic} has ${length} partitions now. Give it the same number at the target, and start the move again`,
      );
  }
}

/** Copies the last records. Clients cannot write new ones, except in transactions that are open. */
async function copyRest(options: SwitchOptions): Promise<void> {
  const { source, partitions, copiedTo, copy } = options;
  const report = reporter(options, 'waiting until open transactions at the source have ended');
  for (;;) {
    const ends = await logEnds(source, partitions);
    if (partitions.every((each) => (copiedTo(each) ?? -1) >= ends.get(keyOf(each))!)) return;
    await copy();
    report();
  }
}

/** Waits until the groups have given their partitions back. Before a member does so, it commits how far it has read. */
async function awaitReaders(options: SwitchOptions): Promise<void> {
  const { source, topics, groups, signal } = options;
  const wanted = new Set(topics.filter((topic) => !SHARES_TOPIC.test(topic)));
  for (const group of await groups.list()) {
    const report = reporter(
      options,
      `waiting for group ${group.groupId} to give its partitions back. Stop its members if that takes too long`,
    );
    while (await isReading(source, group, wanted)) {
      await pause(source.host, source.retry.backoffMs, signal);
      report();
    }
  }
}

/** Returns a function that reports once, when some time has passed. */
function reporter({ source, notify }: SwitchOptions, text: string): () => void {
  const { clock } = source.host;
  let dueMs = clock.monotonicMs() + REPORT_AFTER_MS;
  return () => {
    if (clock.monotonicMs() < dueMs) return;
    dueMs = Infinity;
    notify(text);
  };
}
