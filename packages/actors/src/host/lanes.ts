/** Limits how many effects of a kind run at once in a host. An actor that has to wait costs only its id here. */
import type { Gate } from '../step/effect.ts';
import type { Lane } from '../step/policy.ts';

interface Line {
  readonly lane: Lane;
  /** With the places that are kept for an actor. */
  taken: number;
  /** By the ids of the actors, the first to come first. */
  readonly waiting: Map<string, PartitionGate>;
}

export class Lanes {
  readonly hostId: string;
  readonly #limit: number;
  readonly #onFull: (lane: Lane) => void;
  readonly #lines = new Map<string, Line>();

  /** `limit` is for the lanes without one, and `onFull` is called only for those. */
  constructor(hostId: string, limit: number, onFull: (lane: Lane) => void) {
    this.hostId = hostId;
    this.#limit = limit;
    this.#onFull = onFull;
  }

  enter(id: string, lane: Lane, gate: PartitionGate): boolean {
    const line = this.#lines.get(lane.name) ?? { lane, taken: 0, waiting: new Map() };
    this.#lines.set(lane.name, line);
    const isDefault = line.lane.limit === Infinity;
    if (line.taken < (isDefault ? this.#limit : line.lane.limit)) {
      line.taken += 1;
      return true;
    }
    if (isDefault) this.#onFull(lane);
    line.waiting.set(id, gate);
    return false;
  }

  leave(lane: Lane): void {
    const line = this.#lines.get(lane.name)!;
    const [next] = line.waiting;
    if (next === undefined) return void (line.taken -= 1);
    line.waiting.delete(next[0]);
    next[1].keep(next[0], lane);
  }

  forget(gate: PartitionGate): void {
    for (const { waiting } of this.#lines.values())
      for (const [id, other] of waiting) if (other === gate) waiting.delete(id);
  }
}

/** The lanes as one term sees them. */
export class PartitionGate implements Gate {
  readonly hostId: string;
  readonly #lanes: Lanes;
  readonly #wake: () => void;
  /** The places that are kept for actors whose turn has come. */
  readonly #kept = new Map<string, Lane[]>();
  #isClosed = false;

  constructor(lanes: Lanes, wake: () => void) {
    this.hostId = lanes.hostId;
    this.#lanes = lanes;
    this.#wake = wake;
  }

  /** An actor for which a place is kept. */
  get next(): string | undefined {
    return this.#kept.size === 0 ? undefined : this.#kept.keys().next().value;
  }

  upcoming(count: number): string[] {
    const ids: string[] = [];
    for (const id of this.#kept.keys()) if (ids.push(id) === count) break;
    return ids;
  }

  enter(id: string, lane: Lane): boolean {
    if (this.#isClosed) return false;
    const kept = this.#kept.get(id) ?? [];
    const at = kept.findIndex(({ name }) => name === lane.name);
    return at < 0 ? this.#lanes.enter(id, lane, this) : kept.splice(at, 1).length > 0;
  }

  leave(lane: Lane): void {
    this.#lanes.leave(lane);
  }

  keep(id: string, lane: Lane): void {
    this.#kept.set(id, [...(this.#kept.get(id) ?? []), lane]);
    this.#wake();
  }

  /** Passes on the places that the actor has not used. Returns whether there were any. */
  passOn(id: string): boolean {
    const kept = this.#kept.get(id) ?? [];
    this.#kept.delete(id);
    for (const lane of kept) this.#lanes.leave(lane);
    return kept.length > 0;
  }

  /** No effect starts afterwards. */
  close(): void {
    this.#isClosed = true;
    this.#lanes.forget(this);
    for (const id of this.#kept.keys()) this.passOn(id);
  }
}
