/**
 * A fake broker that hosts the transaction coordinator in tests. It stores the coordinator's records, and it simulates
 * the partition leaders to which the coordinator sends transaction markers.
 */
import { silentLogger } from '@odradek/ports';
import type { Compression } from '@odradek/ports';
import { buildBatch, crc32cJs, ErrorCode } from '@odradek/protocol';
import type { RecordBytes } from '../shards/record-bytes.ts';
import type {
  MarkerOutcome,
  TransactionConfig,
  TransactionHost,
  TransactionMarker,
} from '../transactions/host.ts';
import type { TransactionPartition } from '../transactions/metadata.ts';
import { TransactionCoordinator } from '../transactions/transaction-coordinator.ts';
import { VirtualClock } from './virtual-clock.ts';

const unused = (): never => {
  throw new Error('this log has no compressed batches');
};

export class FakeTransactionHost implements TransactionHost {
  readonly clock = new VirtualClock();
  readonly logger = silentLogger;
  readonly compression: Compression = { compress: unused, decompress: unused };
  readonly config: TransactionConfig;
  coordinator: TransactionCoordinator;
  /** Result of appends: committed at once, delayed, or refused with an error code. */
  appends: 'commit' | 'hold' | { readonly refuse: ErrorCode } = 'commit';
  /** Written markers, for example "words-0 commit 0/1 by 1": producer id, producer epoch and coordinator epoch. */
  readonly markers: string[] = [];
  /** Partitions whose leader refuses markers, with the error code. A 'silent' leader does not answer. */
  readonly markerErrors = new Map<string, ErrorCode | 'silent'>();
  /** One log for all partitions of __transaction_state. */
  readonly #log: Uint8Array[] = [];
  #held: (() => void)[] = [];
  #nextProducerId = 0;
  #epoch = 0;

  constructor(config: Partial<TransactionConfig> = {}) {
    this.config = {
      topicPartitions: 1,
      timeoutMsMax: 900_000,
      timeoutCheckIntervalMs: 10_000,
      idExpirationMs: 604_800_000,
      idExpirationCheckIntervalMs: 3_600_000,
      idsMax: 100,
      ...config,
    };
    this.coordinator = new TransactionCoordinator(this);
  }

  static async start(config: Partial<TransactionConfig> = {}): Promise<FakeTransactionHost> {
    const host = new FakeTransactionHost(config);
    await host.lead();
    return host;
  }

  append(_partition: number, records: readonly RecordBytes[]): Promise<ErrorCode> {
    if (typeof this.appends === 'object') return Promise.resolve(this.appends.refuse);
    const timestampMs = this.clock.wallTimeMs();
    const batch = buildBatch({
      records: records.map(({ key, value }) => ({ timestampMs, key, value })),
      crc32c: crc32cJs,
    });
    return new Promise((resolve) => {
      this.#held.push(() => {
        this.#log.push(batch);
        resolve(ErrorCode.NONE);
      });
      if (this.appends === 'commit') this.commitHeld();
    });
  }

  commitHeld(): void {
    for (const commit of this.#held.splice(0)) commit();
  }

  async nextProducerId(): Promise<{ readonly producerId: number }> {
    return { producerId: this.#nextProducerId++ };
  }

  async writeMarkers(
    { producerId, producerEpoch, isCommit, coordinatorEpoch }: TransactionMarker,
    partitions: readonly TransactionPartition[],
  ): Promise<readonly MarkerOutcome[]> {
    return Promise.all(
      partitions.map(async ({ topic, partition }) => {
        const errorCode = this.markerErrors.get(`${topic}-${partition}`) ?? ErrorCode.NONE;
        if (errorCode === 'silent') return new Promise<never>(() => {});
        if (errorCode === ErrorCode.NONE)
          this.markers.push(
            `${topic}-${partition} ${isCommit ? 'commit' : 'abort'} ${producerId}/${producerEpoch} by ${coordinatorEpoch}`,
          );
        return { topic, partition, errorCode };
      }),
    );
  }

  /** Another broker takes over, or this one restarts. Only the log remains. */
  async restart(): Promise<void> {
    this.coordinator.close();
    this.#held = [];
    await this.clock.settle();
    this.coordinator = new TransactionCoordinator(this);
    await this.lead();
  }

  async lead(): Promise<void> {
    this.#epoch++;
    for (let partition = 0; partition < this.config.topicPartitions; partition++)
      await this.coordinator.load(partition, this.#epoch, this.#read());
  }

  async *#read(): AsyncGenerator<Uint8Array, void, undefined> {
    yield* this.#log;
  }
}
