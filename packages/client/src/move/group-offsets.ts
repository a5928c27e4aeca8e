/**
 * Copies the committed offsets of consumer groups when topics move from a source cluster to a target cluster
 * (docs/operating/move.md). A record has different offsets in the two clusters, so each offset is translated. A group can then
 * continue at the target where it left off at the source.
 */
import { listGroups, setGroupOffsets } from '../admin/groups.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { GroupCoordinator } from '../consumer/group-coordinator.ts';
import type { OffsetToCommit } from '../consumer/group-coordinator.ts';
import type { TopicPartition } from '../consumer/topic-partition.ts';
import { CommitFailed } from '../errors/errors.ts';

/** How many groups are copied at the same time. */
const AT_ONCE = 10;

export interface GroupOffsetsOptions {
  readonly source: Cluster;
  readonly target: Cluster;
  readonly partitions: readonly TopicPartition[];
  readonly translate: (partition: TopicPartition, offset: number) => Promise<number>;
  readonly isWanted: (groupId: string) => boolean;
  /** All records of the source before this offset are at the target. */
  readonly copiedTo: (partition: TopicPartition) => number | undefined;
  readonly notify: (text: string) => void;
}

export class GroupOffsets {
  readonly #options: GroupOffsetsOptions;
  /** By group and partition: the offset at the source that was translated last. */
  readonly #written = new Map<string, Map<string, number>>();
  readonly #reported = new Set<string>();

  constructor(options: GroupOffsetsOptions) {
    this.#options = options;
  }

  /** The number of groups whose offsets are at the target. */
  get count(): number {
    return this.#written.size;
  }

  /** The groups to copy, with their types. */
  async list(): Promise<readonly { readonly groupId: string; readonly type: string }[]> {
    const { source, isWanted } = this.#options;
    return (await listGroups(source)).filter(
      ({ groupId, type, protocolType }) =>
        type !== 'share' && ['', 'consumer'].includes(protocolType) && isWanted(groupId),
    );
  }

  /**
   * Copies the offsets that have changed. Offsets of records that are not copied yet wait for the next call. The last
   * call copies all offsets, because the target may have deleted old ones. It waits for transactions that commit
   * offsets.
   */
  async copy({ isLast = false } = {}): Promise<void> {
    const groups = await this.list();
    for (let at = 0; at < groups.length; at += AT_ONCE)
      await Promise.all(
        groups.slice(at, at + AT_ONCE).map(({ groupId }) => this.#copy(groupId, isLast)),
      );
  }

  async #copy(groupId: string, isLast: boolean): Promise<void> {
    const { source, target, partitions, translate, copiedTo, notify } = this.#options;
    const committed = await new GroupCoordinator(source, groupId).committed(partitions, isLast);
    const written = this.#written.get(groupId) ?? new Map<string, number>();
    const changed: OffsetToCommit[] = [];
    const sourceOffsets = new Map<string, number>();
    for (const [key, { topic, partition, offset, metadata }] of committed) {
      const isCopied = offset <= (copiedTo({ topic, partition }) ?? -1);
      if (!isCopied || (!isLast && written.get(key) === offset)) continue;
      const translated = await translate({ topic, partition }, offset);
      changed.push({ topic, partition, offset: translated, metadata: metadata ?? '' });
      sourceOffsets.set(key, offset);
    }
    if (changed.length === 0) return;
    try {
      await setGroupOffsets(target, groupId, changed);
    } catch (error) {
      if (!(error instanceof CommitFailed)) throw error;
      // The group already has members at the target, so its offsets there do not change.
      if (!this.#reported.has(groupId))
        notify(`group ${groupId} has members at the target, so its offsets stay as they are there`);
      this.#reported.add(groupId);
      return;
    }
    for (const [key, offset] of sourceOffsets) written.set(key, offset);
    this.#written.set(groupId, written);
  }
}
