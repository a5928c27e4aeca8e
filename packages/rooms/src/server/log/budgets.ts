/** For a host with little memory. */
export interface RoomBudgets {
  /** For the latest records of each partition. By default 2 MiB, and up to 16 with many rooms that are read. */
  readonly recentBytes?: number;

  /** For the chunks of all streams that were read last. 16 MiB by default. */
  readonly chunkBytes?: number;
  /** For the unanswered writes of the app's server code. 64 MiB by default. */
  readonly serverWriteBytes?: number;
  /** How many uploads may run at once. Each needs up to 8 MiB, and one of them 12 MiB. 64 by default. */
  readonly uploads?: number;
  /** How many downloads may run at once. 512 by default. */
  readonly downloads?: number;
  /** For a host that sleeps: how long a request may wait for files whose bytes are not arriving. */
  readonly fileWaitMs?: number;
}
