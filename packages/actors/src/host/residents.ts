/** The actors of a partition that are in memory. Those without a running effect leave it, the longest unused first. */
import type { Surroundings } from '../step/live-actor.ts';
import { Resident } from '../step/resident.ts';
import type { KindContext } from './context.ts';
import type { StateLog } from './state-log.ts';

/** What XState needs for an actor and its system, roughly. */
const ACTOR_BYTES = 5000;
/** The state is in memory as text and as objects. */
const BYTES_PER_CHARACTER = 3;

interface Entry {
  readonly actor: Resident;
  readonly bytes: number;
  readonly usedMs: number;
}

export class Residents {
  readonly #context: KindContext;
  readonly #log: StateLog;
  readonly #surroundings: Surroundings;
  /** The longest unused first. */
  readonly #resting = new Map<string, Entry>();
  /** Those with running effects. */
  readonly #busy = new Map<string, Resident>();
  /** Records that were read ahead. They are parsed at their turn, so that a bad one stops no earlier step. */
  readonly #read = new Map<string, string>();
  #bytes = 0;

  constructor(context: KindContext, log: StateLog, surroundings: Surroundings) {
    this.#context = context;
    this.#log = log;
    this.#surroundings = surroundings;
  }

  get size(): number {
    return this.#resting.size + this.#busy.size;
  }

  get busyCount(): number {
    return this.#busy.size;
  }

  get busy(): Iterable<Resident> {
    return this.#busy.values();
  }

  /** On the monotonic clock. */
  get nextEvictionMs(): number {
    const [oldest] = this.#resting.values();
    return (oldest?.usedMs ?? Infinity) + this.#context.idleMs;
  }

  /** Undefined until `load` has read the actor. */
  get(id: string): Resident | undefined {
    const found = this.#resting.get(id)?.actor ?? this.#busy.get(id);
    if (found !== undefined) return found;
    const record = this.#read.get(id);
    if (record === undefined && this.#log.index.offsets.has(id)) return undefined;
    this.#read.delete(id);
    const actor = new Resident(this.#surroundings, id, record);
    this.#resting.set(id, { actor, bytes: 0, usedMs: 0 });
    return actor;
  }

  async load(ids: readonly string[]): Promise<void> {
    const wanted = new Set(ids);
    for (const id of this.#read.keys()) if (!wanted.has(id)) this.#read.delete(id);
    const isStored = (id: string): boolean =>
      this.#log.index.offsets.has(id) &&
      !(this.#resting.has(id) || this.#busy.has(id) || this.#read.has(id));
    await this.#log.read([...wanted].filter(isStored), (id, record) => this.#read.set(id, record));
  }

  /** Call it for each result of `get`, when its steps are stored and its effects are started. */
  release(actor: Resident, nowMs: number): void {
    const { id } = actor;
    this.#bytes -= this.#resting.get(id)?.bytes ?? 0;
    this.#resting.delete(id);
    this.#busy.delete(id);
    if (actor.born === undefined) return;
    if (actor.live?.effects.isBusy === true) return void this.#busy.set(id, actor);
    const bytes = ACTOR_BYTES + BYTES_PER_CHARACTER * actor.sizeBytes;
    this.#resting.set(id, { actor, bytes, usedMs: nowMs });
    this.#bytes += bytes;
  }

  /** Call it only when all steps are stored. */
  evict(nowMs: number): void {
    const { idleMs } = this.#context;
    const bytesMax = this.#context.memoryBytes();
    for (const [id, { actor, bytes, usedMs }] of this.#resting) {
      // Actors that are nearly due go too, so that the host wakes up seldom.
      if (this.#bytes <= bytesMax && nowMs - usedMs < 0.9 * idleMs) return;
      actor.sleep();
      this.#resting.delete(id);
      this.#bytes -= bytes;
    }
  }

  close(): void {
    for (const { actor } of this.#resting.values()) actor.sleep();
    for (const actor of this.#busy.values()) actor.sleep();
  }
}
