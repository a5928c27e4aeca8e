/**
 * Simulates a metadata quorum in one thread and in virtual time. The simulation contains the members, a network, and
 * the faults that a test causes. Each member has its own disk and its own log. One seed determines everything that is
 * random.
 */
import { MemoryDisk } from '@odradek/storage/memory';
import { silentLogger, type Random } from '@odradek/ports';
import { seededRandom } from '@odradek/ports/testing';
import { nodeId, type NodeId, type Uuid } from '@odradek/protocol';
import { QuorumMember } from '../member/quorum-member.ts';
import { InvariantChecker } from './invariant-checker.ts';
import { crc32c, openMetadataLog } from './lone-member.ts';
import { recordingLog, type Entry } from './recording-log.ts';
import { ELECTION_TIMEOUT_MS, FETCH_TIMEOUT_MS, SimulatedMember } from './simulated-member.ts';
import {
  SimulatedNetwork,
  type NetworkHost,
  type SimulatedNetworkOptions,
} from './simulated-network.ts';
import { VirtualTime } from './virtual-time.ts';

export interface SimulatedQuorumOptions extends SimulatedNetworkOptions {
  readonly seed: number;
  readonly voters: number;
  /** Number of nodes that are not configured as voters. */
  readonly observers?: number;
  readonly lossPercent?: number;
  readonly snapshotIntervalBytes?: number;
  readonly syncMsMax?: number;
  readonly autoJoin?: boolean;
}

export class SimulatedQuorum implements NetworkHost {
  readonly time = new VirtualTime();
  readonly random: Random;
  readonly members: readonly SimulatedMember[];
  readonly network: SimulatedNetwork;
  readonly checker: InvariantChecker;
  readonly trace: string[] = [];
  /** The next member that grants a vote loses its power soon afterwards, and restarts at once. */
  crashesAfterVote = false;
  /** The configured voters of members that start from now on. */
  voterIds: readonly NodeId[];
  readonly #options: SimulatedQuorumOptions;

  constructor(options: SimulatedQuorumOptions) {
    this.#options = options;
    this.random = seededRandom(options.seed);
    const count = options.voters + (options.observers ?? 0);
    const ids = Array.from({ length: count }, (_, n) => nodeId(n + 1));
    this.voterIds = ids.slice(0, options.voters);
    this.members = ids.map(
      (id) => new SimulatedMember(id, this.#newDisk(), this.#newDirectoryId()),
    );
    this.network = new SimulatedNetwork(this, options);
    this.network.lossPercent = options.lossPercent ?? 0;
    this.checker = new InvariantChecker(this);
  }

  /** Returns a random integer in [0, below). */
  draw(below: number): number {
    return this.random.uint32() % below;
  }

  happens(percent: number): boolean {
    return this.draw(10_000) < percent * 100;
  }

  pick<T>(among: readonly T[]): T {
    return among[this.draw(among.length)]!;
  }

  note(event: string): void {
    this.trace.push(`${Math.round(this.time.nowMs)} ${event}`);
  }

  /** The leader with the highest epoch. */
  get leader(): SimulatedMember | undefined {
    const leaders = this.members.filter((it) => it.isUp && it.member?.snapshot.role === 'leader');
    return leaders.sort((a, b) => b.member!.snapshot.epoch - a.member!.snapshot.epoch)[0];
  }

  async run(forMs: number): Promise<void> {
    await this.time.run(this.time.nowMs + forMs, () => this.checker.check());
  }

  /** Runs until the condition is met. Resolves to false if that takes more than `atMostMs`. */
  async runUntil(isMet: () => boolean, atMostMs: number): Promise<boolean> {
    const endMs = this.time.nowMs + atMostMs;
    while (!isMet() && this.time.nowMs < endMs)
      await this.run(Math.min(20, endMs - this.time.nowMs));
    return isMet();
  }

  startAll(): void {
    for (const it of this.members) if (!it.isUp) this.start(it);
  }

  start(it: SimulatedMember): void {
    it.run += 1;
    it.isUp = true;
    it.startError = undefined;
    const { run } = it;
    this.note(`${it.id} starts`);
    this.checker.started(it);
    this.#boot(it, run).catch((error: unknown) => {
      if (it.run === run && it.isUp) it.startError = error;
    });
  }

  async #boot(it: SimulatedMember, run: number): Promise<void> {
    const isAlive = (): boolean => it.run === run && it.isUp;
    const volume = it.disk.mount();
    it.volume = volume;
    const partitionLog = await openMetadataLog(
      volume,
      { segmentBytes: 4096, fileDeleteDelayMs: 0 },
      this.time.clock(isAlive, 1),
    );
    const log = await recordingLog(partitionLog, (entry: Entry) =>
      this.checker.appended(it, entry),
    );
    if (!isAlive()) return;
    const member = await QuorumMember.start({
      nodeId: it.id,
      voters: this.voterIds,
      directoryId: it.directoryId,
      volume,
      log,
      clock: this.time.clock(isAlive, 1 + (this.draw(21) - 10) / 1000),
      random: seededRandom(this.random.uint32()),
      logger: silentLogger,
      crc32c,
      peers: this.network.peersOf(it, run),
      // The members of a new cluster have no cluster id until the log contains its first records.
      clusterId: () => (log.logEndOffset > 0 ? 'simulated' : null),
      electionTimeoutMs: ELECTION_TIMEOUT_MS,
      fetchTimeoutMs: FETCH_TIMEOUT_MS,
      snapshotIntervalBytes: this.#options.snapshotIntervalBytes ?? 1_000_000,
      autoJoin: this.#options.autoJoin ?? true,
    });
    if (!isAlive()) return;
    it.log = log;
    it.member = member;
    member.subscribe(({ role, epoch }) => {
      if (isAlive()) this.note(`${it.id} is ${role} in epoch ${epoch}`);
    });
    member.onChange((_, offset) => {
      if (isAlive()) this.checker.notified(it, offset);
    });
  }

  /**
   * Simulates a power failure: unflushed data is lost. With `isKilled`, only the process ends, which closes its
   * connections. The disk loses unflushed data in this case, too.
   */
  crash(it: SimulatedMember, { isKilled = false } = {}): void {
    if (!it.isUp) return;
    if (isKilled) for (const refuse of it.requests) refuse();
    it.requests.clear();
    this.note(`${it.id} crashes`);
    it.flushedOffset = it.log?.flushedOffset ?? it.flushedOffset;
    it.isUp = false;
    it.member = undefined;
    it.log = undefined;
    it.disk.crash();
  }

  /** Replaces the storage of a member with an empty one, which has a new directory id. */
  wipe(it: SimulatedMember): void {
    this.crash(it);
    this.note(`${it.id} loses its storage`);
    it.lostDisks.set(it.directoryId, it.flushedOffset);
    it.disk = this.#newDisk();
    it.directoryId = this.#newDirectoryId();
    it.flushedOffset = 0;
  }

  voteGranted(voterId: NodeId, epoch: number, candidateId: number): void {
    this.checker.voted(voterId, epoch, candidateId);
    if (!this.crashesAfterVote) return;
    this.crashesAfterVote = false;
    const it = this.members.find((member) => member.id === voterId)!;
    const { run } = it;
    this.time.after(this.draw(10), () => {
      if (it.isUp && it.run === run) this.crash(it);
      if (!it.isUp) this.start(it);
    });
  }

  #newDirectoryId(): Uuid {
    return Buffer.from(this.random.bytes(16)).toString('hex') as Uuid;
  }

  #newDisk(): MemoryDisk {
    const syncMsMax = this.#options.syncMsMax ?? 3;
    return new MemoryDisk({
      random: seededRandom(this.random.uint32()),
      traits: { durability: 'disk' },
      pace: (operation) => {
        if (operation !== 'sync' && operation !== 'replace') return undefined;
        const ms = this.draw(1000 * syncMsMax) / 1000;
        return new Promise((resolve) => void this.time.after(ms, resolve));
      },
    });
  }
}
