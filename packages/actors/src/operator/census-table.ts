/** Where each actor of a partition is, in about 40 bytes for each. A key is kept only as a hash of 53 bits. */
export const REMOVED = 0xffff;
const LOAD_MAX = 0.8;

export class CensusTable {
  /** Open addressing. 0 is a free slot. */
  hashes: Float64Array = new Float64Array(64);
  offsets: Float64Array = new Float64Array(64);
  times: Float64Array = new Float64Array(64);
  states: Uint16Array = new Uint16Array(64).fill(REMOVED);
  #used = 0;

  stateOf(hash: number): number {
    return this.states[this.#slotOf(hash)]!;
  }

  put(hash: number, state: number, offset: number, timeMs: number): void {
    const slot = this.#slotOf(hash);
    if (this.hashes[slot] === 0) this.#used += 1;
    this.hashes[slot] = hash;
    this.states[slot] = state;
    this.offsets[slot] = offset;
    this.times[slot] = timeMs;
    if (this.#used > LOAD_MAX * this.hashes.length) this.#rebuild();
  }

  #slotOf(hash: number): number {
    const { hashes } = this;
    let slot = hash % hashes.length;
    while (hashes[slot] !== 0 && hashes[slot] !== hash) slot = (slot + 1) % hashes.length;
    return slot;
  }

  /** Drops the removed actors. */
  #rebuild(): void {
    const { hashes, offsets, times, states } = this;
    const size = 65 + 2 * states.reduce((sum, state) => sum + Number(state !== REMOVED), 0);
    this.hashes = new Float64Array(size);
    this.offsets = new Float64Array(size);
    this.times = new Float64Array(size);
    this.states = new Uint16Array(size).fill(REMOVED);
    this.#used = 0;
    for (let at = 0; at < hashes.length; at++)
      if (states[at] !== REMOVED) this.put(hashes[at]!, states[at]!, offsets[at]!, times[at]!);
  }
}
