/**
 * The in-memory state of one share group. It changes only through `replay`, which applies one record of the group
 * coordinator's log.
 */
import type { Uuid } from '@odradek/protocol';
import type { Partitions } from '../../groups/partitions.ts';
import { NO_STORED_PARTITIONS } from './group-records.ts';
import type {
  GroupEpoch,
  ShareAssignment,
  ShareGroupRecord,
  ShareMember,
  StoredPartitions,
  TargetEpoch,
} from './group-records.ts';

export class ShareGroupState {
  readonly groupId: string;
  readonly #members = new Map<string, ShareMember>();
  readonly #targets = new Map<string, Partitions>();
  readonly #assignments = new Map<string, ShareAssignment>();
  /** The number of members that subscribe to a topic, by its name. */
  readonly #subscribers = new Map<string, number>();
  #epoch: GroupEpoch | null = null;
  #targetEpoch: TargetEpoch | null = null;
  #stored: StoredPartitions | null = null;
  #isTargetComplete: boolean | undefined;

  constructor(groupId: string) {
    this.groupId = groupId;
  }

  /**
   * Applies a record, and returns a record that restores the previous value. The coordinator applies each record before
   * it is committed, and undoes the change if the commit fails.
   */
  replay(record: ShareGroupRecord): ShareGroupRecord {
    switch (record.type) {
      case 'shareGroupEpoch': {
        const value = this.#epoch;
        this.#epoch = record.value;
        return { ...record, value };
      }
      case 'shareGroupTargetEpoch': {
        const value = this.#targetEpoch;
        this.#targetEpoch = record.value;
        return { ...record, value };
      }
      case 'shareGroupPartitions': {
        const value = this.#stored;
        this.#stored = record.value;
        this.#isTargetComplete = undefined;
        return { ...record, value };
      }
      case 'shareGroupMember': {
        const value = replaced(this.#members, record);
        this.#isTargetComplete = undefined;
        for (const topic of value?.topics ?? []) this.#countSubscriber(topic, -1);
        for (const topic of record.value?.topics ?? []) this.#countSubscriber(topic, 1);
        return { ...record, value };
      }
      case 'shareGroupTarget':
        this.#isTargetComplete = undefined;
        return { ...record, value: replaced(this.#targets, record) };
      case 'shareGroupAssignment':
        return { ...record, value: replaced(this.#assignments, record) };
    }
  }

  /** Whether the log has anything of the group. */
  get exists(): boolean {
    return (
      this.#epoch !== null ||
      this.#targetEpoch !== null ||
      this.#stored !== null ||
      this.#members.size + this.#targets.size + this.#assignments.size > 0
    );
  }

  get members(): ReadonlyMap<string, ShareMember> {
    return this.#members;
  }

  get targets(): ReadonlyMap<string, Partitions> {
    return this.#targets;
  }

  get assignments(): ReadonlyMap<string, ShareAssignment> {
    return this.#assignments;
  }

  /** The names of the topics to which members subscribe. */
  get topics(): Iterable<string> {
    return this.#subscribers.keys();
  }

  get epoch(): number {
    return this.#epoch?.epoch ?? 0;
  }

  /** -1 if there never was a target. */
  get targetEpoch(): number {
    return this.#targetEpoch?.epoch ?? -1;
  }

  get targetTimestampMs(): number {
    return this.#targetEpoch?.timestampMs ?? 0;
  }

  get stored(): StoredPartitions {
    return this.#stored ?? NO_STORED_PARTITIONS;
  }

  /** Whether the targets of the members have exactly the partitions that the group can read. */
  get isTargetComplete(): boolean {
    return (this.#isTargetComplete ??= this.#checkTarget());
  }

  /** Tombstones for all records of the group. */
  tombstones(): readonly ShareGroupRecord[] {
    const { groupId } = this;
    const records: ShareGroupRecord[] = [];
    for (const memberId of this.#assignments.keys())
      records.push({ type: 'shareGroupAssignment', groupId, memberId, value: null });
    for (const memberId of this.#targets.keys())
      records.push({ type: 'shareGroupTarget', groupId, memberId, value: null });
    if (this.#targetEpoch !== null)
      records.push({ type: 'shareGroupTargetEpoch', groupId, value: null });
    for (const memberId of this.#members.keys())
      records.push({ type: 'shareGroupMember', groupId, memberId, value: null });
    if (this.#stored !== null) records.push({ type: 'shareGroupPartitions', groupId, value: null });
    if (this.#epoch !== null) records.push({ type: 'shareGroupEpoch', groupId, value: null });
    return records;
  }

  #countSubscriber(topic: string, change: 1 | -1): void {
    const count = (this.#subscribers.get(topic) ?? 0) + change;
    if (count === 0) this.#subscribers.delete(topic);
    else this.#subscribers.set(topic, count);
  }

  #checkTarget(): boolean {
    const assigned = new Map<Uuid, Set<number>>();
    for (const target of this.#targets.values())
      for (const [topicId, partitions] of target) {
        const known = assigned.get(topicId) ?? new Set();
        assigned.set(topicId, known);
        for (const partition of partitions) known.add(partition);
      }
    let topicCount = 0;
    for (const [topicId, { name, partitions }] of this.stored.initialized) {
      if (!this.#subscribers.has(name)) continue;
      topicCount += 1;
      const known = assigned.get(topicId);
      if (known?.size !== partitions.length || !partitions.every((it) => known.has(it)))
        return false;
    }
    return topicCount === assigned.size;
  }
}

function replaced<Value>(
  values: Map<string, Value>,
  { memberId, value }: { readonly memberId: string; readonly value: Value | null },
): Value | null {
  const known = values.get(memberId) ?? null;
  if (value === null) values.delete(memberId);
  else values.set(memberId, value);
  return known;
}
