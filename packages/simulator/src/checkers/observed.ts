/**
 * Passes the internal events of simulated brokers to the checkers, which report violations of the rules in
 * log-rules.ts, membership-rules.ts and quorum-rules.ts.
 */
import type { BrokerObserver, ReplicaFacts } from '@odradek/ports';
import { QuorumRules } from './quorum-rules.ts';
import type { History } from './history.ts';
import { LogRules } from './log-rules.ts';
import { MembershipRules } from './membership-rules.ts';
import { METADATA, WatchedPartitions, type Registration } from './watched-partitions.ts';

type Facts<Name extends keyof BrokerObserver> = Parameters<NonNullable<BrokerObserver[Name]>>[0];

export class ObservedRules implements BrokerObserver {
  /** Called when a leader proposes a follower for the ISR, before the controller receives the proposal. */
  onJoin: ((leader: number, follower: number) => void) | undefined;
  readonly #watched: WatchedPartitions;
  readonly #logs: LogRules;
  readonly #members: MembershipRules;
  readonly #quorum: QuorumRules;

  /** `voters` are those of the metadata quorum. */
  constructor(history: History, cluster: string, voters: readonly number[] = []) {
    this.#watched = new WatchedPartitions(history, cluster);
    this.#logs = new LogRules(this.#watched);
    this.#members = new MembershipRules(this.#watched);
    this.#quorum = new QuorumRules(this.#watched, voters);
  }

  /** The node reads the metadata again from the start. */
  nodeStarted(nodeId: number): void {
    for (const { known } of this.#watched.all()) known.delete(nodeId);
    this.#quorum.nodeStarted(nodeId);
  }

  /** The last elected leader of the metadata quorum. */
  controller(): number | undefined {
    return [...this.#watched.of({ topic: METADATA, partition: 0 }).leaders.values()].at(-1)?.nodeId;
  }

  /** The partitions with their newest registrations. */
  partitions(): readonly (Registration & Pick<ReplicaFacts, 'topic' | 'partition'>)[] {
    return [...this.#watched.all()].flatMap(({ topic, partition, registration }) =>
      registration === undefined ? [] : [{ topic, partition, ...registration }],
    );
  }

  /**
   * The newest leader epoch of a partition. Undefined if this node does not lead the partition in that epoch, or does not
   * know it yet.
   */
  leaderEpoch(topic: string, partition: number, nodeId: number): number | undefined {
    const { registration, known } = this.#watched.of({ topic, partition });
    const isKnown = known.get(nodeId) === registration?.partitionEpoch;
    return registration?.leader === nodeId && isKnown ? registration.leaderEpoch : undefined;
  }

  canLose(nodeId: number): boolean {
    return this.#members.canLose(nodeId);
  }

  othersHaveAll(nodeId: number, count: number, excluded: ReadonlySet<number>): boolean {
    return this.#members.othersHaveAll(nodeId, count, excluded);
  }

  committed(topic: string, partition: number): number {
    return this.#watched.of({ topic, partition }).committed;
  }

  logOpened(facts: Facts<'logOpened'>): void {
    this.#watched.replica(facts).opened(facts.logStartOffset, facts.logEndOffset);
  }

  logAppended(facts: Facts<'logAppended'>): void {
    this.#logs.appended(facts, facts.baseOffset, facts.nextOffset, facts.batch);
  }

  logFlushed(facts: Facts<'logFlushed'>): void {
    this.#watched.replica(facts).flushedOffset = facts.flushedOffset;
  }

  logTruncated(facts: Facts<'logTruncated'>): void {
    this.#logs.truncated(facts, facts.toOffset, facts.highWatermark);
  }

  logReset(facts: Facts<'logReset'>): void {
    this.#watched.replica(facts).reset(facts.atOffset);
  }

  leaderBecame(facts: Facts<'leaderBecame'>): void {
    this.#members.leaderBecame(facts, facts.logEndOffset);
    // For other partitions, `isrChanged` checks the leader with the rest of the registration.
    if (isMetadata(facts)) this.#members.checkHasCommitted(facts, facts.nodeId, 'is elected');
  }

  highWatermarkMoved(facts: Facts<'highWatermarkMoved'>): void {
    const isMore = this.#logs.highWatermarkMoved(facts, facts.highWatermark);
    if (!isMore || !facts.isLeader) return;
    if (isMetadata(facts)) this.#quorum.checkMajority(facts);
    else this.#members.checkMembers(facts);
  }

  clientReads(facts: Facts<'clientReads'>): void {
    const { nodeId, belowOffset } = facts;
    const { committed } = this.#watched.of(facts);
    if (belowOffset > committed)
      this.#watched.violate(
        'read-uncommitted',
        facts,
        `${nodeId} sends records before ${belowOffset} to clients, but only records before ${committed} are committed`,
      );
  }

  joinProposed(facts: Facts<'joinProposed'>): void {
    this.onJoin?.(facts.nodeId, facts.followerId);
    this.#members.joinProposed(facts, facts.followerId, facts.brokerEpoch, facts.endOffset);
  }

  acknowledged(facts: Facts<'acknowledged'>): void {
    this.#members.acknowledged(facts, facts.nextOffset, facts.isr, facts.minInsyncReplicas);
  }

  isrChanged(facts: Facts<'isrChanged'>): void {
    this.#members.registered(facts);
  }

  /** The rules about members do not apply to deleted partitions. */
  topicDeleted({ topic }: Facts<'topicDeleted'>): void {
    for (const partition of this.#watched.ofTopic(topic)) partition.registration = undefined;
  }

  metadataApplied({ nodeId, offset }: Facts<'metadataApplied'>): void {
    this.#quorum.metadataApplied(nodeId, offset);
  }

  voteGranted({ nodeId, directoryId, epoch, candidateId }: Facts<'voteGranted'>): void {
    this.#quorum.voteGranted(nodeId, directoryId, epoch, candidateId);
  }

  readIndexTaken(facts: Facts<'readIndexTaken'>): (() => void) | undefined {
    const { committed } = this.#watched.of(facts);
    if (facts.readIndex >= committed) return undefined;
    return () => this.#quorum.staleReadAnswered(facts, facts.readIndex, committed);
  }

  voteRecovered(facts: Facts<'voteRecovered'>): void {
    this.#quorum.voteRecovered(facts.nodeId, facts.directoryId, facts.epoch, facts.candidateId);
  }
}

const isMetadata = ({ topic }: ReplicaFacts): boolean => topic === METADATA;
