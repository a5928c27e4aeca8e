/**
 * The clients of a simulated metadata quorum. The quorum stores its data in a tree, and the clients write and read the
 * values at two paths of that tree. Every operation is recorded in a history. At the end of the simulation, the history
 * must be linearizable.
 */
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import type { Observation } from './linearizability.ts';
import type { SimulatedMember } from './simulated-member.ts';
import type { SimulatedQuorum } from './simulated-quorum.ts';

const KEYS = ['/a', '/b'];

export class SimulationClients {
  readonly history: Observation[] = [];
  readonly #quorum: SimulatedQuorum;
  /** Returns the maximum of the random part of the pause between two operations. */
  readonly #pauseMsMax: () => number;
  /** Numbers the starts and ends of all operations. */
  #tick = 0;
  #values = 0;
  #startedCount = 0;
  #answeredCount = 0;

  constructor(quorum: SimulatedQuorum, pauseMsMax: () => number) {
    this.#quorum = quorum;
    this.#pauseMsMax = pauseMsMax;
  }

  /** The number of the next start or end. */
  get tick(): number {
    return this.#tick;
  }

  get answeredPercent(): number {
    return Math.round((100 * this.#answeredCount) / Math.max(1, this.#startedCount));
  }

  hasWrittenSince(tick: number): boolean {
    return this.history.some(
      (it) => it.kind === 'write' && it.began > tick && it.offset !== undefined,
    );
  }

  /** Starts an operation, and further ones after random pauses. */
  start(): void {
    const quorum = this.#quorum;
    // Most operations go to members that consider themselves leaders. They may be wrong.
    const leaders = quorum.members.filter((one) => one.member?.snapshot.role === 'leader');
    const isForLeader = leaders.length > 0 && quorum.happens(60);
    const it = quorum.pick(isForLeader ? leaders : quorum.members);
    if (it.isUp && it.member !== undefined) {
      this.#startedCount += 1;
      if (quorum.happens(50)) void this.#write(it);
      else void this.#read(it);
    }
    quorum.time.after(10 + quorum.draw(this.#pauseMsMax()), () => this.start());
  }

  async #write(it: SimulatedMember): Promise<void> {
    const { run, member } = it;
    const path = this.#quorum.pick(KEYS);
    const value = `v${this.#values++}`;
    const bytes = utf8Encode(value);
    const began = this.#tick++;
    const exists = member!.tree.has(path);
    const index = this.history.length;
    const base = { kind: 'write', path, value, began } as const;
    this.history.push({ ...base, ended: undefined, offset: undefined });
    try {
      const answer = await member!.propose([
        exists ? { op: 'set', path, value: bytes } : { op: 'create', path, value: bytes },
      ]);
      if (!it.isUp || it.run !== run) return;
      // A refused write stays in the history as a write with an unknown outcome. No read can see its value.
      if (answer.status !== 'committed') return;
      this.#answeredCount += 1;
      this.history[index] = { ...base, ended: this.#tick++, offset: answer.offset };
    } catch {
      // The outcome is unknown.
    }
  }

  async #read(it: SimulatedMember): Promise<void> {
    const { run, member } = it;
    const path = this.#quorum.pick(KEYS);
    const began = this.#tick++;
    try {
      await member!.sync();
    } catch {
      return;
    }
    if (!it.isUp || it.run !== run) return;
    this.#answeredCount += 1;
    const node = member!.tree.get(path);
    this.history.push({
      kind: 'read',
      path,
      value: node === undefined ? undefined : utf8Decode(node.value),
      modifiedAt: node?.modifiedAt ?? -1,
      began,
      ended: this.#tick++,
      upTo: member!.snapshot.appliedOffset,
    });
  }
}
