/**
 * The in-memory state of one partition of __consumer_offsets: each group's committed offsets and its last stored
 * generation. A record is applied to this state only after it has been replicated, so clients never see an offset that
 * could still be lost. A new leader of the partition rebuilds the same state by replaying the records.
 */
import { PendingOffsets } from './pending-offsets.ts';
import type { CommittedOffset, GroupMetadata, ImageRecord } from '../groups/records/records.ts';

export interface GroupImage {
  /** Undefined if the group has only offsets (a simple consumer) or was never stored. */
  metadata: GroupMetadata | undefined;
  readonly offsets: Map<string, Map<number, CommittedOffset>>;
}

export type TopicOffsets = ReadonlyMap<string, ReadonlyMap<number, CommittedOffset>>;

export class OffsetsImage {
  /** Offsets of transactions that have not ended. */
  readonly pending = new PendingOffsets();
  readonly #groups = new Map<string, GroupImage>();

  get groups(): ReadonlyMap<string, Readonly<GroupImage>> {
    return this.#groups;
  }

  metadata(groupId: string): GroupMetadata | undefined {
    return this.#groups.get(groupId)?.metadata;
  }

  offsets(groupId: string): TopicOffsets | undefined {
    return this.#groups.get(groupId)?.offsets;
  }

  replay(record: ImageRecord): void {
    if (record.type === 'offsetCommit') {
      const { producer } = record;
      if (producer !== undefined) return this.pending.add({ ...record, producer });
      this.pending.removeSuperseded(record);
    }
    this.#apply(record);
  }

  /** With `belowEpoch` only records with a lower producer epoch belong to the transaction. */
  endTransaction(producerId: number, isCommit: boolean, belowEpoch?: number): void {
    const ended = this.pending.take(producerId, belowEpoch);
    if (!isCommit) return;
    for (const { record, position } of ended) {
      this.pending.removeSuperseded(record, position);
      this.#apply(record);
    }
  }

  #apply(record: ImageRecord): void {
    const group = this.#groups.get(record.groupId);
    if (record.value === null) {
      if (group === undefined) return;
      if (record.type === 'groupMetadata') group.metadata = undefined;
      else forget(group, record.topic, record.partition);
      if (group.metadata === undefined && group.offsets.size === 0)
        this.#groups.delete(record.groupId);
      return;
    }
    const kept = group ?? this.#create(record.groupId);
    if (record.type === 'groupMetadata') {
      kept.metadata = record.value;
    } else {
      let partitions = kept.offsets.get(record.topic);
      if (partitions === undefined) kept.offsets.set(record.topic, (partitions = new Map()));
      partitions.set(record.partition, record.value);
    }
  }

  #create(groupId: string): GroupImage {
    const group: GroupImage = { metadata: undefined, offsets: new Map() };
    this.#groups.set(groupId, group);
    return group;
  }
}

function forget(group: GroupImage, topic: string, partition: number): void {
  const partitions = group.offsets.get(topic);
  if (partitions?.delete(partition) && partitions.size === 0) group.offsets.delete(topic);
}
