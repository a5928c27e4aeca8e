/** The parts of one user's data (user-data.ts). */

export interface Unsent {
  readonly pending: number;
  readonly refused: number;
  /** As in `UnsentRecords`. */
  readonly unverified?: number;
  /** As in `SignedOut`. */
  readonly unchecked?: number;
}

/** The rooms, the broker, or the user's further stores. */
export interface DataPart {
  /** Counts what any tab has stored so far. */
  unsent(): Promise<Unsent[]>;
  /** Reads and writes nothing from now on. Resolves when the storage is closed. May be called again. */
  stop(): Promise<unknown>;
}

interface Backlog extends Unsent {
  readonly pendingBytes: number;
  readonly oldestTimestampMs?: number | undefined;
  readonly stalled?: string | undefined;
  readonly unauthenticated?: string | undefined;
}

/** Adds the outbox of a further store to the status of the tab's own. */
export function withFurther<Status extends Backlog>(own: Status, further: Status): Status {
  const times = [own, further].flatMap((it) => it.oldestTimestampMs ?? []);
  return {
    ...own,
    pending: own.pending + further.pending,
    pendingBytes: own.pendingBytes + further.pendingBytes,
    refused: own.refused + further.refused,
    oldestTimestampMs: times.length > 0 ? Math.min(...times) : undefined,
    stalled: own.stalled ?? further.stalled,
    unauthenticated: own.unauthenticated ?? further.unauthenticated,
  };
}
