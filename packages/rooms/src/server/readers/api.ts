/** A room in one topic. */
export interface ListedRoom {
  readonly room: string;
  /** Its events, or its rows. */
  readonly count: number;
  readonly lastTimestampMs: number;
}
