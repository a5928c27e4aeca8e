/**
 * Checks these rules about leaders and the ISR:
 *
 * - Every committed record is on the disk of each ISR member, each eligible leader replica (KIP-966) and each elected
 *   leader.
 * - A leader epoch has only one leader.
 * - A replica joins the ISR only after its log has reached the start offset of the current leader epoch.
 * - A Produce request with acks=all succeeds only if the ISR has at least min.insync.replicas members.
 * - A broker never returns to an older state of a partition's metadata.
 */
import type { ReplicaFacts, RoleFacts } from '@odradek/ports';
import type { Registration, WatchedPartition, WatchedPartitions } from './watched-partitions.ts';

export class MembershipRules {
  readonly #watched: WatchedPartitions;

  constructor(watched: WatchedPartitions) {
    this.#watched = watched;
  }

  leaderBecame(facts: RoleFacts, startOffset: number): void {
    const { nodeId, leaderEpoch } = facts;
    const { leaders } = this.#watched.of(facts);
    const other = leaders.get(leaderEpoch);
    if (other === undefined) leaders.set(leaderEpoch, { nodeId, startOffset });
    else if (other.nodeId !== nodeId)
      this.#watched.violate(
        'two-leaders',
        facts,
        `${other.nodeId} and ${nodeId} both lead in epoch ${leaderEpoch}`,
      );
  }

  registered(facts: RoleFacts & Registration): void {
    const watched = this.#watched;
    const { nodeId } = facts;
    const { leader, leaderEpoch, partitionEpoch, isr, elr } = facts;
    const partition = watched.of(facts);
    const known = partition.known.get(nodeId);
    if (known !== undefined && partitionEpoch < known)
      watched.violate(
        'metadata-went-back',
        facts,
        `${nodeId} receives partition epoch ${partitionEpoch} after ${known}`,
      );
    partition.known.set(nodeId, partitionEpoch);
    const newest = partition.registration;
    if (newest !== undefined && partitionEpoch <= newest.partitionEpoch) return;
    partition.registration = facts;
    watched.note(
      facts,
      `epoch ${leaderEpoch}.${partitionEpoch}: leader ${leader}, isr ${isr.join(' ') || '-'}, elr ${elr.join(' ') || '-'}, committed ${partition.committed}`,
    );
    if (newest !== undefined && leaderEpoch < newest.leaderEpoch)
      watched.violate(
        'metadata-went-back',
        facts,
        `leader epoch ${leaderEpoch} is registered after ${newest.leaderEpoch}`,
      );
    this.checkMembers(facts);
    if (newest?.leaderEpoch === leaderEpoch) this.#checkJoiners(facts, partition, newest);
  }

  /** All members of the ISR and all eligible leader replicas must have the committed records. */
  checkMembers(facts: ReplicaFacts): void {
    const { registration } = this.#watched.of(facts);
    if (registration === undefined) return;
    const { isr, elr, partitionEpoch } = registration;
    for (const member of isr)
      this.checkHasCommitted(facts, member, `is in the ISR at partition epoch ${partitionEpoch}`);
    for (const member of elr)
      this.checkHasCommitted(facts, member, `is eligible at partition epoch ${partitionEpoch}`);
  }

  /** `why` completes the sentence of the violation: "1 is in the ISR". */
  checkHasCommitted(facts: ReplicaFacts, nodeId: number, why: string): void {
    const watched = this.#watched;
    const { committed, replicas, digests } = watched.of(facts);
    const replica = replicas.get(nodeId);
    const flushedOffset = replica?.flushedOffset ?? 0;
    if (flushedOffset < committed) {
      watched.violate(
        'lacks-committed',
        facts,
        `${nodeId} ${why}, but has flushed only up to ${flushedOffset}, and ${committed} is committed`,
      );
      return;
    }
    // If the last batch is the same, the batches before it are the same too, as in Raft.
    let last: { readonly base: number; readonly digest: number } | undefined;
    for (const batch of replica?.between(replica.highWatermark, committed) ?? []) last = batch;
    const known = last && digests.get(last.base);
    if (known !== undefined && known !== last!.digest)
      watched.replicaDiffers(facts, nodeId, last!.base);
  }

  /** `endOffset` and `brokerEpoch` are those of the follower's last fetch. */
  joinProposed(facts: RoleFacts, followerId: number, brokerEpoch: number, endOffset: number): void {
    const { leaders, joining } = this.#watched.of(facts);
    const key = `${facts.leaderEpoch}/${followerId}`;
    joining.set(key, (joining.get(key) ?? new Set()).add(brokerEpoch));
    const start = leaders.get(facts.leaderEpoch)?.startOffset ?? 0;
    if (endOffset < start)
      this.#watched.violate(
        'joined-too-early',
        facts,
        `${facts.nodeId} proposes ${followerId} for the ISR, which has only reached ${endOffset}, and epoch ${facts.leaderEpoch} starts at ${start}`,
      );
  }

  acknowledged(
    facts: RoleFacts,
    nextOffset: number,
    isr: readonly number[],
    minInsyncReplicas: number,
  ): void {
    const { committed } = this.#watched.of(facts);
    const what = `${facts.nodeId} acknowledges up to ${nextOffset}`;
    if (isr.length < minInsyncReplicas)
      this.#watched.violate(
        'acknowledged-by-too-few',
        facts,
        `${what} with only ${isr.join(', ')} in the ISR; min.insync.replicas is ${minInsyncReplicas}`,
      );
    if (nextOffset > committed)
      this.#watched.violate(
        'acknowledged-uncommitted',
        facts,
        `${what}, but only records before ${committed} are committed`,
      );
  }

  /** Whether no partition needs this node's disk: the node is neither in an ISR nor eligible, and other nodes are. */
  canLose(nodeId: number): boolean {
    return this.#everyMembership((members) => members.length > 0 && !members.includes(nodeId));
  }

  /** Whether every partition has `count` other nodes that are in its ISR or eligible. `excluded` nodes do not count. */
  othersHaveAll(nodeId: number, count: number, excluded: ReadonlySet<number>): boolean {
    return this.#everyMembership(
      (members) => members.filter((it) => it !== nodeId && !excluded.has(it)).length >= count,
    );
  }

  #everyMembership(isFine: (members: readonly number[]) => boolean): boolean {
    for (const { registration } of this.#watched.all())
      if (registration !== undefined && !isFine([...registration.isr, ...registration.elr]))
        return false;
    return true;
  }

  #checkJoiners(
    facts: RoleFacts,
    { leaders, replicas, registration, joining }: WatchedPartition,
    before: Registration,
  ): void {
    const start = leaders.get(facts.leaderEpoch)?.startOffset ?? 0;
    const { isr, isrBrokerEpochs } = registration!;
    for (const [index, member] of isr.entries()) {
      if (before.isr.includes(member)) continue;
      const brokerEpoch = isrBrokerEpochs[index]!;
      const proposed = joining.get(`${facts.leaderEpoch}/${member}`);
      if (proposed !== undefined && !proposed.has(brokerEpoch) && !proposed.has(-1))
        this.#watched.violate(
          'joined-with-old-epoch',
          facts,
          `${member} joins the ISR with broker epoch ${brokerEpoch}, but the leader has seen its fetches only with ${[...proposed].join(', ')}`,
        );
      const endOffset = replicas.get(member)?.endOffset ?? 0;
      if (endOffset < start)
        this.#watched.violate(
          'joined-too-early',
          facts,
          `${member} joins the ISR, but has only reached ${endOffset}, and epoch ${facts.leaderEpoch} starts at ${start}`,
        );
    }
  }
}
