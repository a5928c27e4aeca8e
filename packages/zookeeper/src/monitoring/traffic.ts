/**
 * Counts the messages that a ZooKeeper server receives and sends, and measures how long the server takes to answer
 * requests. ZooKeeper's monitoring commands (the "four-letter words", such as `mntr`) report these figures.
 */
export class Traffic {
  received = 0;
  sent = 0;
  #answered = 0;
  #totalMs = 0;
  #minMs = Infinity;
  #maxMs = 0;

  answered(latencyMs: number): void {
    this.#answered += 1;
    this.#totalMs += latencyMs;
    if (latencyMs < this.#minMs) this.#minMs = latencyMs;
    if (latencyMs > this.#maxMs) this.#maxMs = latencyMs;
  }

  /** In milliseconds, in the form in which ZooKeeper prints them. */
  get latency(): { readonly min: number; readonly average: string; readonly max: number } {
    if (this.#answered === 0) return { min: 0, average: '0.0', max: 0 };
    const average = (this.#totalMs / this.#answered).toFixed(4);
    return { min: Math.floor(this.#minMs), average, max: Math.ceil(this.#maxMs) };
  }

  reset(): void {
    this.received = this.sent = this.#answered = this.#totalMs = this.#maxMs = 0;
    this.#minMs = Infinity;
  }
}
