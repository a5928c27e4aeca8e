/** The parts of one user's data (user-data.ts). */

export interface Unsent {
  readonly pending: number;
  readonly refused: number;
}

/** The rooms, the broker, or the user's further stores. */
export interface DataPart {
  /** Counts what any tab has stored so far. */
  unsent(): Promise<Unsent[]>;
  /** Reads and writes nothing from now on. Resolves when the storage is closed. May be called again. */
  stop(): Promise<unknown>;
}
