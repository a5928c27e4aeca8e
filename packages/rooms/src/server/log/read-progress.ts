/** Tells the operator how far a long read of a partition has come, while its rooms wait. */
import type { Logger } from '@odradek/ports';
import type { PartitionClient } from './partition-client.ts';

const INTERVAL_MS = 5000;

export class ReadProgress {
  readonly #client: PartitionClient;
  readonly #logger: Logger;
  /** Set while the end is not reached. */
  #read: { readonly startMs: number; toldMs: number } | undefined;

  constructor(client: PartitionClient, logger: Logger) {
    this.#client = client;
    this.#logger = logger;
  }

  note(offset: number, start: number, end: number): void {
    const { topic, partition, cluster } = this.#client;
    const nowMs = cluster.host.clock.monotonicMs();
    const read = this.#read ?? { startMs: nowMs, toldMs: nowMs };
    const isDone = offset >= end;
    this.#read = isDone ? undefined : read;
    if (isDone ? read.toldMs === read.startMs : nowMs - read.toldMs < INTERVAL_MS) return;
    read.toldMs = nowMs;
    this.#logger.info(isDone ? 'the store of rooms is built' : 'building the store of rooms', {
      ...{ topic, partition },
      percent: isDone ? 100 : Math.floor((100 * (offset - start)) / (end - start)),
      seconds: Math.round((nowMs - read.startMs) / 1000),
    });
  }
}
