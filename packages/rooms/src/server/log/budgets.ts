/** For a host with little memory. */
export interface RoomBudgets {
  /** For the latest records of each partition. By default 2 MiB, and up to 16 with many rooms that are read. */
  readonly recentBytes?: number;

  /** For the chunks of all streams that were read last. 16 MiB by default. */
  readonly chunkBytes?: number;
  /** For the unanswered writes of the app's server code. 64 MiB by default. */
  readonly serverWriteBytes?: number;
}
