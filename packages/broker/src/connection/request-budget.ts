/**
 * Limits the number and total size of in-flight requests across all connections. When a limit is reached, the
 * connections stop reading from their sockets (backpressure) until usage drops below the limits again.
 */
export interface BudgetLimits {
  /** The bytes of the requests in progress, without parked requests. */
  readonly requestBytesMax: number;
  /**
   * The number of requests in progress. A request that waits for records or for its group needs no work, so it is
   * parked and does not count here. Otherwise a few hundred idle consumers would block all producers.
   */
  readonly requestsMax: () => number;
  /**
   * The number of produce requests that wait for disks and replicas. This limit is higher than `requestsMax`, so that
   * many produce requests share a flush.
   */
  readonly appendedMax: () => number;
  /** The bytes of the parked requests. */
  readonly waitingBytesMax: number;
  /** The response bytes that are being read from disk or that clients have not received yet. */
  readonly answerBytesMax: number;
}

export class RequestBudget {
  readonly #limits: BudgetLimits;
  #bytes = 0;
  #requests = 0;
  #appended = 0;
  #waitingBytes = 0;
  #waitingRequests = 0;
  #answerBytes = 0;
  readonly #waiting = new Set<() => void>();

  constructor(limits: BudgetLimits) {
    this.#limits = limits;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get requests(): number {
    return this.#requests + this.#appended;
  }

  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  get waitingRequests(): number {
    return this.#waitingRequests;
  }

  get answerBytes(): number {
    return this.#answerBytes;
  }

  /** Connections that wait for room. */
  get waitingForRoom(): number {
    return this.#waiting.size;
  }

  get hasRoom(): boolean {
    const { requestBytesMax, requestsMax, appendedMax } = this.#limits;
    return (
      this.#bytes < requestBytesMax &&
      this.#requests < requestsMax() &&
      this.#appended < appendedMax()
    );
  }

  /** Whether another request may be parked. */
  get mayWait(): boolean {
    return this.#waitingBytes < this.#limits.waitingBytesMax;
  }

  take(bytes: number): void {
    this.#bytes += bytes;
    this.#requests += 1;
  }

  /** Marks a produce request as appended to its logs. */
  appended(): void {
    this.#requests -= 1;
    this.#appended += 1;
  }

  /**
   * Releases `requests` requests that were answered or whose connection closed. `appended` of them were produce
   * requests that were appended to their logs.
   */
  give(bytes: number, requests: number, appended = 0): void {
    this.#bytes -= bytes;
    this.#requests -= requests - appended;
    this.#appended -= appended;
    // Resumes each connection once, and only while there is room: thousands of connections may wait.
    let left = this.#waiting.size;
    for (const resume of this.#waiting) {
      if (left-- === 0 || !this.hasRoom) return;
      this.#waiting.delete(resume);
      resume();
    }
  }

  /** Parks a request: from now on it waits for records or for its group. */
  park(bytes: number): void {
    this.#waitingBytes += bytes;
    this.#waitingRequests += 1;
    this.give(bytes, 1);
  }

  /** Releases parked requests that were answered or whose connection closed. */
  unpark(bytes: number, requests: number): void {
    this.#waitingBytes -= bytes;
    this.#waitingRequests -= requests;
  }

  /**
   * Reserves up to `bytes` for a response and returns the number of reserved bytes. Release them with
   * `releaseResponse`.
   */
  reserveResponse(bytes: number): number {
    const taken = Math.max(0, Math.min(bytes, this.#limits.answerBytesMax - this.#answerBytes));
    this.#answerBytes += taken;
    return taken;
  }

  releaseResponse(bytes: number): void {
    this.#answerBytes -= bytes;
  }

  /** Changes the number of bytes that clients have not received yet. `change` may be negative. */
  unsent(change: number): void {
    this.#answerBytes += change;
  }

  /** Calls `resume` once when there is room again. */
  whenRoom(resume: () => void): void {
    this.#waiting.add(resume);
  }

  forget(resume: () => void): void {
    this.#waiting.delete(resume);
  }
}
