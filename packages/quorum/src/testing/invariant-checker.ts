/**
 * Checks these invariants after every event in a simulated metadata quorum. They must hold even under faults:
 *
 *   ElectionSafety      an epoch has at most one leader
 *   VoteOnce            a member votes for at most one candidate in an epoch
 *   LogMatching         batches with the same offset and epoch are the same in all logs
 *   CommittedKept       all members commit the same batches, and a new leader has every committed batch
 *   CommittedDurable    a majority of the voters has every committed batch on its disk
 *   CommitInOwnEpoch    a leader advances the high watermark only to a record of its own epoch
 *   NeverBackInTime     while a member runs, its high watermark never falls, and neither do the offsets that it
 *                       applies or announces to its listeners
 *   CheckQuorum         a leader resigns within `LEASE_MS` if no majority can reach it
 *   SameTree            at the same offset, all members have identical copies of the metadata tree
 *
 * The names ElectionSafety and LogMatching come from the Raft paper.
 */
import { leaderEpoch, offset, type NodeId } from '@odradek/protocol';
import { encodeSnapshot } from '../tree/snapshot.ts';
import { crc32c } from './lone-member.ts';
import type { Entry } from './recording-log.ts';
import { LEASE_MS, type SimulatedMember } from './simulated-member.ts';

/** The part of a simulation that the checker reads. */
export interface ObservedQuorum {
  readonly members: readonly SimulatedMember[];
  readonly time: { readonly nowMs: number };
  readonly network: { reaches(from: SimulatedMember, to: SimulatedMember): boolean };
}

/** State of a member at the last check, in its current run. */
interface LastSeen {
  highWatermark: number;
  appliedOffset: number;
  notifiedOffset: number;
  /** Since when no majority has been able to reach the member. */
  unreachableSinceMs: number | undefined;
}

export class Violation extends Error {
  override readonly name = 'Violation';
}

export class InvariantChecker {
  readonly #quorum: ObservedQuorum;
  readonly #leaders = new Map<number, string>();
  readonly #votes = new Map<string, number>();
  readonly #appendedCrcs = new Map<string, number>();
  readonly #committed = new Map<number, Entry>();
  #committedEnd = 0;
  readonly #seen = new Map<SimulatedMember, LastSeen>();
  readonly #trees = new Map<number, Uint8Array>();
  #checks = 0;
  /** The first violation. It is found within callbacks and thrown by the next `check`. */
  #violation: Violation | undefined;

  constructor(quorum: ObservedQuorum) {
    this.#quorum = quorum;
  }

  get committedEnd(): number {
    return this.#committedEnd;
  }

  started(it: SimulatedMember): void {
    this.#seen.set(it, {
      highWatermark: 0,
      appliedOffset: 0,
      notifiedOffset: -1,
      unreachableSinceMs: undefined,
    });
  }

  appended(it: SimulatedMember, { baseOffset, epoch, crc }: Entry): void {
    const key = `${baseOffset} ${epoch}`;
    const known = this.#appendedCrcs.get(key);
    if (known === undefined) this.#appendedCrcs.set(key, crc);
    else if (known !== crc)
      this.#report(
        `LogMatching: ${it.id} has a different batch at offset ${baseOffset} of epoch ${epoch}`,
      );
  }

  voted(voter: NodeId, epoch: number, candidate: number): void {
    const key = `${voter} ${epoch}`;
    const known = this.#votes.get(key);
    if (known === undefined) this.#votes.set(key, candidate);
    else if (known !== candidate)
      this.#report(`VoteOnce: ${voter} votes for both ${known} and ${candidate} in epoch ${epoch}`);
  }

  notified(it: SimulatedMember, at: number): void {
    const seen = this.#seen.get(it)!;
    if (at <= seen.notifiedOffset)
      this.#report(
        `NeverBackInTime: ${it.id} notifies its listeners of offset ${at} after ${seen.notifiedOffset}`,
      );
    seen.notifiedOffset = at;
  }

  /** Throws Violation. */
  check(): void {
    if (this.#violation !== undefined) throw this.#violation;
    this.#checks += 1;
    for (const it of this.#quorum.members)
      if (it.isUp && it.member !== undefined) this.#checkMember(it);
    if (this.#violation !== undefined) throw this.#violation;
  }

  #checkMember(it: SimulatedMember): void {
    const { snapshot } = it.member!;
    const seen = this.#seen.get(it)!;
    if (snapshot.role === 'leader') this.#checkLeader(it, snapshot.epoch, seen);
    else seen.unreachableSinceMs = undefined;
    const { highWatermark, appliedOffset } = snapshot;
    if (highWatermark < seen.highWatermark || appliedOffset < seen.appliedOffset)
      this.#report(
        `NeverBackInTime: ${it.id} goes back from ${seen.highWatermark} to ${highWatermark}`,
      );
    if (highWatermark > seen.highWatermark) this.#checkCommitted(it, seen, highWatermark);
    seen.highWatermark = highWatermark;
    if (appliedOffset !== seen.appliedOffset && this.#checks % 8 === 0) this.checkTree(it);
    seen.appliedOffset = appliedOffset;
  }

  #checkLeader(it: SimulatedMember, epoch: number, seen: LastSeen): void {
    const leader = `${it.id}/${it.run}`;
    const known = this.#leaders.get(epoch);
    if (known === undefined) {
      this.#leaders.set(epoch, leader);
      this.#checkCompleteness(it, epoch);
    } else if (known !== leader)
      this.#report(`ElectionSafety: both ${known} and ${leader} lead in epoch ${epoch}`);
    const { time } = this.#quorum;
    if (this.#isUnreachable(it)) seen.unreachableSinceMs ??= time.nowMs;
    else seen.unreachableSinceMs = undefined;
    if (seen.unreachableSinceMs !== undefined && time.nowMs - seen.unreachableSinceMs > LEASE_MS)
      this.#report(`CheckQuorum: ${it.id} leads in epoch ${epoch}, but no majority can reach it`);
  }

  #isUnreachable(it: SimulatedMember): boolean {
    const { voterSet } = it.member!;
    const reaching = this.#quorum.members.filter(
      (other) =>
        voterSet.some((voter) => voter.id === other.id) &&
        (other === it || (other.isUp && this.#quorum.network.reaches(other, it))),
    );
    return reaching.length < Math.floor(voterSet.length / 2) + 1;
  }

  /** Every committed batch is in the log of a new leader, or before the start of its log. */
  #checkCompleteness(it: SimulatedMember, epoch: number): void {
    const { entries, logStartOffset, logEndOffset } = it.log!;
    if (logEndOffset < this.#committedEnd)
      this.#report(
        `CommittedKept: ${it.id} leads in epoch ${epoch}, but its log ends at ${logEndOffset}, before ${this.#committedEnd}`,
      );
    for (const entry of entries)
      if (entry.baseOffset >= logStartOffset && entry.nextOffset <= this.#committedEnd)
        this.#compare(it, entry);
  }

  #checkCommitted(it: SimulatedMember, seen: LastSeen, highWatermark: number): void {
    const isLeader = it.member!.snapshot.role === 'leader';
    const { entries } = it.log!;
    for (const entry of entries) {
      if (entry.nextOffset <= seen.highWatermark) continue;
      if (entry.baseOffset >= highWatermark) break;
      this.#compare(it, entry);
      if (entry.nextOffset <= this.#committedEnd) continue;
      this.#committed.set(entry.baseOffset, entry);
      this.#committedEnd = entry.nextOffset;
      if (isLeader) this.#checkDurability(it, entry);
    }
    const last = entries.findLast((entry) => entry.nextOffset <= highWatermark);
    if (isLeader && last !== undefined && last.epoch !== it.member!.snapshot.epoch)
      this.#report(`CommitInOwnEpoch: ${it.id} commits a batch of epoch ${last.epoch}`);
  }

  #compare(it: SimulatedMember, entry: Entry): void {
    const known = this.#committed.get(entry.baseOffset);
    if (known === undefined) {
      if (entry.nextOffset <= this.#committedEnd)
        this.#report(
          `CommittedKept: ${it.id} has a batch at offset ${entry.baseOffset}, where no batch was committed`,
        );
    } else if (known.epoch !== entry.epoch || known.crc !== entry.crc)
      this.#report(`CommittedKept: ${it.id} has a different batch at offset ${entry.baseOffset}`);
  }

  #checkDurability(it: SimulatedMember, entry: Entry): void {
    const { voterSet } = it.member!;
    const holders = voterSet.filter((voter) => {
      const other = this.#quorum.members.find((member) => member.id === voter.id)!;
      // If the voter has lost its disk since then, the lost disk counts: the voter may have confirmed the batch
      // earlier.
      const held =
        voter.directoryId === other.directoryId
          ? (other.log?.flushedOffset ?? other.flushedOffset)
          : (other.lostDisks.get(voter.directoryId) ?? 0);
      return held >= entry.nextOffset;
    });
    if (holders.length < Math.floor(voterSet.length / 2) + 1) {
      const names = holders.map((voter) => voter.id).join();
      this.#report(`CommittedDurable: offset ${entry.baseOffset} is only on the disks of ${names}`);
    }
  }

  checkTree(it: SimulatedMember): void {
    const { appliedOffset } = it.member!.snapshot;
    const bytes = encodeSnapshot(
      it.member!.tree,
      { nextOffset: offset(0), epoch: leaderEpoch(0) },
      crc32c,
    );
    const known = this.#trees.get(appliedOffset);
    if (known === undefined) this.#trees.set(appliedOffset, bytes);
    else if (Buffer.compare(known, bytes) !== 0)
      this.#report(`SameTree: ${it.id} has a different tree at offset ${appliedOffset}`);
  }

  #report(what: string): void {
    this.#violation ??= new Violation(what);
  }
}
