/** What an app sees of the writes that its handlers have given up. */

/** A write that a handler has given up. */
export interface FailedWrite {
  /** The `id` that the handler has got. */
  readonly id: string;
  /** Empty if the entry stands for the writes that retention or compaction has removed before the handler got them. */
  readonly room: string;
  /** The message of the last error. */
  readonly error: string;
  readonly failedMs: number;
}

/** The writes that a handler has given up, on any server. */
export interface HandlerFailures {
  /** Oldest first. */
  list(): Promise<FailedWrite[]>;
  /**
   * Calls the handler once more, with the present value: on this server, or on the peer that has the room. A write that
   * is gone needs no call. If the handler throws, this rejects, and the failure stays. False if there is none.
   */
  retry(id: string): Promise<boolean>;
  /** False if there is no such failure. */
  discard(id: string): Promise<boolean>;
}
