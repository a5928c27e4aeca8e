/**
 * A `Shard` is the part of the group coordinator that manages one partition of __consumer_offsets, while this broker
 * leads that partition. It keeps the partition's groups and their committed offsets in memory, and queues the records
 * to be appended to the partition.
 */
import { ErrorCode } from '@odradek/protocol';
import { AppendQueue } from '../shards/append-queue.ts';
import type { Settled } from '../shards/append-queue.ts';
import type { GroupConfig } from './config.ts';
import { Group } from '../classic-groups/group.ts';
import type { GroupServices } from '../classic-groups/group.ts';
import type { GroupActors } from '../classic-groups/group-actors.ts';
import { GroupFamilies } from './group-families.ts';
import type { GroupKinds } from './group-kinds.ts';
import type { ClassicRequests, GroupFamily } from './group-family.ts';
import type { GroupHost } from './host.ts';
import { decideExpiry, tombstone } from '../offsets/offset-decisions.ts';
import type { ExpiryRule } from '../offsets/offset-decisions.ts';
import { OffsetsImage } from '../offsets/offsets-image.ts';
import type { ImageRecord } from './records/records.ts';
import { encodeWith } from './records/codec.ts';
import { isImageRecord } from './records/records.ts';
import type { GroupRecord, GroupMetadata, OffsetCommitRecord } from './records/records.ts';
import { groupErrorOf } from '../shards/append-errors.ts';
import type { TransactionMarker } from '../transactions/host.ts';

interface TransactionEnd {
  readonly type: 'transactionEnd';
  readonly marker: TransactionMarker;
}

export class Shard implements GroupServices {
  readonly partition: number;
  readonly leaderEpoch: number;
  readonly clock: GroupHost['clock'];
  readonly random: GroupHost['random'];
  readonly logger: GroupHost['logger'];
  readonly actors: GroupActors;
  /**
   * The committed offsets of all groups, and the metadata of classic groups. A record changes the image only after it
   * has been replicated.
   */
  readonly image = new OffsetsImage();
  /** The consumer groups with the new protocol (KIP-848), and the share groups. */
  readonly families: GroupFamilies;
  readonly #host: GroupHost;
  readonly #kinds: GroupKinds;
  /**
   * Classic groups with members, or with a member id that a client has received but not used yet. All other classic
   * groups are Empty, and `image` contains everything about them.
   */
  readonly #groups = new Map<string, Group>();
  readonly #queue: AppendQueue<GroupRecord | TransactionEnd>;
  /** Topics that were deleted while the log was read. Their offsets are removed afterwards. */
  readonly #topicsDeletedDuringLoad = new Set<string>();
  #state: 'loading' | 'active' | 'closed' = 'loading';

  constructor(
    partition: number,
    leaderEpoch: number,
    host: GroupHost,
    { actors, kinds }: { readonly actors: GroupActors; readonly kinds: GroupKinds },
  ) {
    this.partition = partition;
    this.leaderEpoch = leaderEpoch;
    this.clock = host.clock;
    this.random = host.random;
    this.logger = host.logger.child({ partition: `__consumer_offsets-${partition}` });
    this.actors = actors;
    this.#host = host;
    this.#kinds = kinds;
    this.#queue = new AppendQueue({
      clock: host.clock,
      append: (records) => this.#write(records),
      replay: (record) => {
        // Records of other groups have taken effect before they were appended.
        if (isImageRecord(record)) return this.image.replay(record);
        if (record.type !== 'transactionEnd') return;
        const { producerId, producerEpoch, isCommit, version } = record.marker;
        // A repeated marker may arrive during the next transaction, which it must not end. So the producer epoch is
        // compared: the epoch of a marker is above the epoch of its transaction.
        this.image.endTransaction(producerId, isCommit, version === 2 ? producerEpoch : undefined);
      },
      inFlightMax: () => host.config.limits.appendsInFlightMax,
      timeoutMs: () => host.config.offsetsCommitTimeoutMs,
    });
    this.families = new GroupFamilies(kinds, {
      logger: this.logger,
      append: (records, settled, concluded) => this.#queue.append(records, settled, concluded),
      onGone: (groupId) => this.#continueAsClassic(groupId),
    });
  }

  /** NONE, or the error for all requests to this partition. */
  get errorCode(): ErrorCode {
    if (this.#state === 'active') return ErrorCode.NONE;
    return this.#state === 'loading'
      ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
      : ErrorCode.NOT_COORDINATOR;
  }

  /** How many groups are in memory. Classic groups with nothing but offsets are not counted. */
  get size(): number {
    return this.families.all.reduce((sum, family) => sum + family.size, this.#groups.size);
  }

  get groups(): ReadonlyMap<string, Group> {
    return this.#groups;
  }

  /** Applies a record that was read from the log. */
  replay(record: GroupRecord): void {
    if (isImageRecord(record)) this.image.replay(record);
    else this.families.all.some((family) => family.replay(record));
  }

  /** The log was read. Generations with members continue, and their sessions restart. */
  activate(): void {
    this.#state = 'active';
    for (const [groupId, { metadata }] of this.image.groups) {
      if (metadata === undefined || metadata.members.length === 0) continue;
      const group = this.#open(groupId);
      // group.max.size may have been lowered. Then the first members to rejoin stay.
      if (group.roster.members.size > this.config().groupMaxSize) group.rebalance();
    }
    for (const family of this.families.all) family.activate();
    this.forgetTopics(this.#topicsDeletedDuringLoad);
  }

  close(errorCode: ErrorCode): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    for (const group of this.#groups.values()) group.close(errorCode);
    this.#groups.clear();
    this.families.close(errorCode);
    this.#queue.close(errorCode);
  }

  /** Returns the group, and loads it into memory if necessary. */
  group(groupId: string): Group {
    return this.#groups.get(groupId) ?? this.#open(groupId);
  }

  /** A consumer group has taken the place of this classic one. Its waiting members have to join again. */
  replaceClassic(groupId: string): void {
    const group = this.#groups.get(groupId);
    this.#groups.delete(groupId);
    group?.close(ErrorCode.REBALANCE_IN_PROGRESS);
  }

  has(groupId: string): boolean {
    return (
      this.#groups.has(groupId) ||
      this.image.groups.has(groupId) ||
      this.familyOf(groupId) !== undefined
    );
  }

  /** Undefined for a classic group, and for a group that does not exist. */
  familyOf(groupId: string): GroupFamily | undefined {
    return this.families.all.find((family) => family.has(groupId));
  }

  /** What answers members with the classic protocol: their consumer group (KIP-848), or their classic group. */
  classicRequestsOf(groupId: string): ClassicRequests | undefined {
    return this.familyOf(groupId)?.classicMembers?.(groupId) ?? this.#groups.get(groupId);
  }

  isEmpty(groupId: string): boolean {
    return (
      (this.#groups.get(groupId)?.phase ?? 'Empty') === 'Empty' &&
      (this.familyOf(groupId)?.isEmpty(groupId) ?? true)
    );
  }

  hasOffset(groupId: string, topic: string, partition: number): boolean {
    if (this.image.offsets(groupId)?.get(topic)?.has(partition) === true) return true;
    if (this.image.pending.has(groupId, topic, partition)) return true;
    for (const record of this.#queue.pending()) {
      if (
        record.type === 'offsetCommit' &&
        record.groupId === groupId &&
        record.topic === topic &&
        record.partition === partition
      )
        return true;
    }
    return false;
  }

  /** Settles when the outcome of all earlier appends is known, or after the timeout. */
  whenSettled(settled: Settled): void {
    this.#queue.barrier((errorCode) => settled(errorCode));
  }

  /** Settles when the marker is committed. By then the offsets of the transaction are applied or dropped. */
  endTransaction(marker: TransactionMarker, settled: Settled): void {
    this.#queue.append([{ type: 'transactionEnd', marker }], settled);
  }

  /** Writes tombstones for all records of an empty group, including records that are not committed yet. */
  deleteGroup(groupId: string, settled: Settled): void {
    const keys = new Map<string, ImageRecord>();
    for (const record of this.#recordsOf(groupId)) keys.set(keyOf(record), record);
    this.#appendTombstones([...keys.values()], (errorCode) => {
      if (errorCode !== ErrorCode.NONE) return settled(errorCode);
      this.#groups.get(groupId)?.forget();
      const family = this.familyOf(groupId);
      if (family === undefined) return settled(errorCode);
      void family.delete(groupId).then(settled);
    });
  }

  forgetTopics(topics: ReadonlySet<string>): void {
    if (topics.size === 0 || this.#state === 'closed') return;
    if (this.#state === 'loading') {
      for (const topic of topics) this.#topicsDeletedDuringLoad.add(topic);
      return;
    }
    const keys = new Map<string, ImageRecord>();
    for (const [groupId, { offsets }] of this.image.groups) {
      for (const topic of topics) {
        for (const partition of offsets.get(topic)?.keys() ?? [])
          add(keys, tombstone(groupId, topic, partition));
      }
    }
    for (const record of this.#unsettledRecords()) {
      if (record.type === 'offsetCommit' && topics.has(record.topic))
        add(keys, tombstone(record.groupId, record.topic, record.partition));
    }
    this.#appendTombstones([...keys.values()], (errorCode) =>
      this.#warnIfNot(errorCode, 'could not remove the offsets of deleted topics'),
    );
  }

  /** KIP-211: removes expired offsets, and groups without offsets. */
  expireOffsets(): void {
    if (this.#state !== 'active') return;
    for (const [groupId, group] of this.#groups) {
      if (!group.isIdle) continue;
      this.onIdle(group);
      // An earlier write of the empty state has failed, so it is repeated.
      if (this.#groups.has(groupId)) group.storeEmptyGroup();
    }
    // Groups with pending appends are skipped: a pending commit may replace an expired offset, and deleted groups need
    // no second tombstone.
    const busy = new Set<string>();
    for (const { groupId } of this.#unsettledRecords()) busy.add(groupId);
    const records: ImageRecord[] = [];
    for (const [groupId, { offsets, metadata }] of this.image.groups) {
      const rule = busy.has(groupId) ? undefined : this.#expiryRule(groupId, metadata);
      if (rule === undefined) continue;
      const expired = decideExpiry(groupId, offsets, rule);
      records.push(...expired.records);
      if (expired.isAll && metadata !== undefined && !this.#groups.has(groupId))
        records.push({ type: 'groupMetadata', groupId, value: null });
    }
    this.#forgetEmptyGroups(busy);
    if (records.length > 0) this.logger.info('offsets expired', { tombstones: records.length });
    this.#appendTombstones(records, (errorCode) =>
      this.#warnIfNot(errorCode, 'could not remove expired offsets'),
    );
  }

  /** Deletes empty consumer groups without offsets. `expireOffsets` itself deletes classic groups. */
  #forgetEmptyGroups(busy: ReadonlySet<string>): void {
    for (const family of this.families.all) {
      if (!family.isForgotten) continue;
      for (const { groupId } of [...family.list()])
        if (family.isEmpty(groupId) && !busy.has(groupId) && !this.image.groups.has(groupId))
          void family
            .delete(groupId)
            .then((errorCode) => this.#warnIfNot(errorCode, 'could not remove an empty group'));
    }
  }

  /** The group was a consumer group, or could not become one. */
  #continueAsClassic(groupId: string): void {
    const stored = this.image.metadata(groupId);
    if (this.#state !== 'active' || this.#groups.has(groupId)) return;
    if (stored !== undefined && stored.members.length > 0) this.#open(groupId).rebalance();
  }

  // GroupServices

  config(): GroupConfig {
    return this.#host.config;
  }

  isPaused(topic: string): boolean {
    return this.#host.isPaused?.(topic) ?? false;
  }

  append(records: readonly GroupRecord[], settled: Settled): void {
    this.#queue.append(records, settled);
  }

  storedMetadata(groupId: string): GroupMetadata | undefined {
    return this.image.metadata(groupId);
  }

  onIdle(group: Group): void {
    const stored = this.image.metadata(group.groupId);
    // If the last state of the group could not be written, only the memory has it.
    if ((stored?.generation ?? 0) !== group.roster.generation) return;
    if (this.#groups.get(group.groupId) !== group) return;
    this.#groups.delete(group.groupId);
    group.close(ErrorCode.COORDINATOR_NOT_AVAILABLE);
  }

  onBroken(group: Group, error: unknown): void {
    this.logger.error('an invariant of a group was violated; the group is restored from the log', {
      groupId: group.groupId,
      error,
    });
    group.dismissEveryone(ErrorCode.UNKNOWN_SERVER_ERROR);
    if (this.#groups.get(group.groupId) !== group) return;
    this.#groups.delete(group.groupId);
    const stored = this.image.metadata(group.groupId);
    if (this.#state === 'active' && stored !== undefined && stored.members.length > 0)
      this.#open(group.groupId);
  }

  #open(groupId: string): Group {
    const group = new Group(groupId, this);
    this.#groups.set(groupId, group);
    return group;
  }

  async #write(written: readonly (GroupRecord | TransactionEnd)[]): Promise<ErrorCode> {
    const records = written.filter((it) => it.type !== 'transactionEnd');
    const [first] = written;
    try {
      if (first?.type === 'transactionEnd')
        return await this.#host.appendMarker(this.partition, first.marker);
      // An append never mixes offsets of a transaction with other records.
      const producer = first?.type === 'offsetCommit' ? first.producer : undefined;
      const encoded = records.map((record) => encodeWith(this.#kinds.codecOf, record));
      return await this.#host.append(this.partition, encoded, producer);
    } catch (error) {
      this.logger.error('could not append records', { records: records.length, error });
      return ErrorCode.UNKNOWN_SERVER_ERROR;
    }
  }

  /** Records in the append queue, and records of running transactions. */
  *#unsettledRecords(): Generator<GroupRecord, void, undefined> {
    yield* this.image.pending;
    for (const record of this.#queue.pending()) if (record.type !== 'transactionEnd') yield record;
  }

  /** Tombstones for the offsets and the classic metadata of a group, in the image and in the queue. */
  *#recordsOf(groupId: string): Generator<ImageRecord, void, undefined> {
    const stored = this.image.groups.get(groupId);
    for (const [topic, partitions] of stored?.offsets ?? []) {
      for (const partition of partitions.keys()) yield tombstone(groupId, topic, partition);
    }
    if (stored?.metadata !== undefined) yield { type: 'groupMetadata', groupId, value: null };
    for (const record of this.#unsettledRecords()) {
      if (record.groupId !== groupId) continue;
      if (record.type === 'offsetCommit') yield tombstone(groupId, record.topic, record.partition);
      else if (isImageRecord(record)) yield { ...record, value: null };
    }
  }

  /** Returns undefined if no offsets of the group can expire now. */
  #expiryRule(groupId: string, stored: GroupMetadata | undefined): ExpiryRule | undefined {
    const nowMs = this.clock.wallTimeMs();
    const retentionMs = this.config().offsetsRetentionMinutes * 60_000;
    const group = this.#groups.get(groupId);
    const always = { nowMs, retentionMs, emptySinceMs: undefined, isSubscribedTo: () => false };
    const family = this.familyOf(groupId);
    if (family !== undefined)
      return { ...always, isSubscribedTo: (topic) => family.isSubscribedTo(groupId, topic) };
    if (group !== undefined && group.phase !== 'Empty') {
      const { roster } = group;
      if (group.phase !== 'Stable' || roster.topics === undefined) return undefined;
      return { ...always, isSubscribedTo: (topic) => roster.isSubscribedTo(topic) };
    }
    const protocolType =
      group === undefined ? (stored?.protocolType ?? '') : (group.roster.protocolType ?? '');
    // No member ever joined: the offsets are those of a simple consumer.
    if (protocolType === '') return always;
    const emptySinceMs = group?.stateTimestampMs ?? stored?.stateTimestampMs ?? -1;
    return emptySinceMs === -1 ? always : { ...always, emptySinceMs };
  }

  #appendTombstones(records: readonly ImageRecord[], settled: Settled): void {
    const { tombstonesPerBatchMax } = this.config().limits;
    if (records.length === 0) return this.#queue.barrier(settled);
    let failure: ErrorCode = ErrorCode.NONE;
    for (let at = 0; at < records.length; at += tombstonesPerBatchMax) {
      const isLast = at + tombstonesPerBatchMax >= records.length;
      this.#queue.append(records.slice(at, at + tombstonesPerBatchMax), (errorCode) => {
        if (errorCode !== ErrorCode.NONE) failure = groupErrorOf(errorCode);
        if (isLast) settled(failure);
      });
    }
  }

  #warnIfNot(errorCode: ErrorCode, message: string): void {
    if (errorCode !== ErrorCode.NONE && this.#state === 'active')
      this.logger.warn(message, { errorCode });
  }
}

function add(keys: Map<string, ImageRecord>, record: OffsetCommitRecord): void {
  keys.set(keyOf(record), record);
}

function keyOf(record: ImageRecord): string {
  return record.type === 'groupMetadata'
    ? `group ${record.groupId}`
    : `offset ${record.groupId}\n${record.topic}\n${record.partition}`;
}
