/**
 * Injects faults, such as crashes and network partitions, into a simulated metadata quorum. Each simulation enables
 * only a random subset of the fault types, because one type can hide bugs that another would reveal.
 */
import type { SimulatedMember } from './simulated-member.ts';
import type { SimulatedQuorum } from './simulated-quorum.ts';

type Fault =
  | 'crash'
  | 'crashAll'
  | 'isolateLeader'
  | 'isolate'
  | 'split'
  | 'oneWay'
  | 'wipe'
  | 'full'
  | 'resign'
  | 'crashAfterVote';

/** The order matters: it determines which faults a seed selects. */
const FAULTS: readonly Fault[] = [
  'crash',
  'crashAll',
  'isolateLeader',
  'isolate',
  'split',
  'oneWay',
  'wipe',
  'full',
  'resign',
  'crashAfterVote',
];

const UNLIMITED_BYTES = Number.POSITIVE_INFINITY;
const RESTART_INTERVAL_MS = 500;

export class SimulationFaults {
  /** False when the faults are over. */
  isActive = true;
  readonly #quorum: SimulatedQuorum;
  readonly #kinds: readonly Fault[];
  #hasWiped = false;

  constructor(quorum: SimulatedQuorum) {
    this.#quorum = quorum;
    this.#kinds = FAULTS.filter(() => quorum.happens(60));
  }

  /** Repairs some of the earlier faults and causes a new one. */
  next(): void {
    const quorum = this.#quorum;
    for (const it of quorum.members) if (!it.isUp && quorum.happens(60)) this.#restart(it);
    if (quorum.happens(50)) quorum.network.heal();
    if (this.#kinds.length === 0) return;
    const victim = quorum.pick(quorum.members);
    this.#cause(quorum.pick(this.#kinds), victim);
  }

  #cause(fault: Fault, victim: SimulatedMember): void {
    const quorum = this.#quorum;
    const { members, network } = quorum;
    switch (fault) {
      case 'crash':
        return quorum.crash(quorum.happens(50) ? (quorum.leader ?? victim) : victim, {
          isKilled: quorum.happens(50),
        });
      case 'crashAll':
        if (quorum.happens(30)) for (const it of members) quorum.crash(it);
        return;
      case 'isolateLeader':
        if (quorum.leader !== undefined) network.isolate(quorum.leader);
        return;
      case 'isolate':
        return network.isolate(victim);
      case 'split':
        return network.split(members.filter(() => quorum.happens(50)));
      case 'oneWay': {
        const other = quorum.pick(members);
        quorum.note(`${other.id} receives nothing from ${victim.id}`);
        return network.cut(victim, other);
      }
      case 'wipe':
        // Only once in a run: no quorum survives the loss of two disks of three.
        if (this.#hasWiped || victim.member === undefined || quorum.checker.committedEnd < 4)
          return;
        this.#hasWiped = true;
        return quorum.happens(50) ? quorum.wipe(victim) : this.#wipeAtWorstMoment(victim);
      case 'full':
        quorum.note(`the disk of ${victim.id} is full`);
        victim.disk.capacityBytes = victim.disk.usedBytes + quorum.draw(300);
        return;
      case 'crashAfterVote':
        quorum.crashesAfterVote = true;
        if (quorum.happens(50) && quorum.leader !== undefined) network.isolate(quorum.leader);
        return;
      case 'resign':
        return quorum.leader?.member?.resign();
    }
  }

  /**
   * Wipes a member when its vote matters most: one voter is behind, the leader crashes, and one of the members with the
   * latest committed records loses its storage. If its vote still counted for its old directory id, the voter that is
   * behind could win.
   */
  #wipeAtWorstMoment(victim: SimulatedMember): void {
    const quorum = this.#quorum;
    const { leader, network } = quorum;
    if (leader === undefined || leader === victim) return quorum.wipe(victim);
    network.heal();
    for (const it of quorum.members) if (!it.isUp) this.#restart(it);
    network.isolate(quorum.pick(quorum.members.filter((it) => it !== leader && it !== victim)));
    quorum.time.after(600, () => {
      const now = quorum.leader;
      if (!this.isActive || now === undefined || now === victim) return;
      quorum.crash(now);
      quorum.wipe(victim);
      quorum.start(victim);
      network.heal();
    });
  }

  #restart(it: SimulatedMember): void {
    it.disk.capacityBytes = UNLIMITED_BYTES;
    this.#quorum.start(it);
  }

  /** Repairs all faults, and from then on restarts members that have failed. */
  end(): void {
    const { members, network } = this.#quorum;
    this.isActive = false;
    network.heal();
    network.lossPercent = 0;
    for (const it of members) it.disk.capacityBytes = UNLIMITED_BYTES;
    this.#keepRestarting();
  }

  #keepRestarting(): void {
    const quorum = this.#quorum;
    for (const it of quorum.members) {
      const failure = it.startError ?? it.member?.snapshot.failure;
      if (it.isUp && failure !== undefined && failure !== null) quorum.crash(it);
      if (!it.isUp) quorum.start(it);
    }
    quorum.time.after(RESTART_INTERVAL_MS, () => this.#keepRestarting());
  }
}
