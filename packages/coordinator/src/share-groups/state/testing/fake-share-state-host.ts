/**
 * A simulated broker for tests of the share coordinator. It has one log for each partition of __share_group_state.
 * Tests can delay or refuse appends. After a simulated restart, a new coordinator loads its state from the logs.
 */
import { silentLogger } from '@odradek/ports';
import type { Compression } from '@odradek/ports';
import { buildBatch, crc32cJs, ErrorCode, offset } from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import type { RecordBytes } from '../../../shards/record-bytes.ts';
import { VirtualClock } from '../../../testing/virtual-clock.ts';
import type { AppendedRecords, ShareStateConfig, ShareStateHost } from '../host.ts';
import { ShareStateCoordinator } from '../share-state-coordinator.ts';

const unused = (): never => {
  throw new Error('this log has no compressed batches');
};

interface LoggedBatch {
  readonly bytes: Uint8Array;
  readonly nextOffset: number;
}

export class FakeShareStateHost implements ShareStateHost {
  readonly clock: VirtualClock;
  readonly logger = silentLogger;
  readonly compression: Compression = { compress: unused, decompress: unused };
  readonly config: ShareStateConfig;
  coordinator: ShareStateCoordinator;
  /** The number of partitions of each topic. */
  readonly topics = new Map<Uuid, number>();
  /** Result of appends: committed at once, delayed, or refused with an error code. */
  appends: 'commit' | 'hold' | { readonly refuse: ErrorCode } = 'commit';
  readonly #logs: LoggedBatch[][] = [];
  readonly #nextOffsets: number[] = [];
  #held: ((errorCode: ErrorCode) => void)[] = [];
  #epoch = 0;

  constructor(config: Partial<ShareStateConfig> = {}, clock: VirtualClock = new VirtualClock()) {
    this.clock = clock;
    this.config = {
      topicPartitions: 1,
      updatesPerSnapshot: 3,
      writeTimeoutMs: 5_000,
      pruneIntervalMs: 300_000,
      coldSnapshotIntervalMs: 300_000,
      ...config,
    };
    this.coordinator = new ShareStateCoordinator(this);
  }

  static async start(config: Partial<ShareStateConfig> = {}): Promise<FakeShareStateHost> {
    const host = new FakeShareStateHost(config);
    await host.lead();
    return host;
  }

  partitionCount(topicId: Uuid): number | undefined {
    return this.topics.get(topicId);
  }

  append(partition: number, records: readonly RecordBytes[]): Promise<AppendedRecords> {
    if (typeof this.appends === 'object')
      return Promise.resolve({ errorCode: this.appends.refuse, baseOffset: -1 });
    const timestampMs = this.clock.wallTimeMs();
    const baseOffset = this.#nextOffsets[partition] ?? 0;
    const nextOffset = baseOffset + records.length;
    this.#nextOffsets[partition] = nextOffset;
    const bytes = buildBatch({
      baseOffset: offset(baseOffset),
      records: records.map(({ key, value }) => ({ timestampMs, key, value })),
      crc32c: crc32cJs,
    });
    return new Promise((resolve) => {
      this.#held.push((errorCode) => {
        if (errorCode === ErrorCode.NONE) this.#log(partition).push({ bytes, nextOffset });
        resolve({ errorCode, baseOffset });
      });
      if (this.appends === 'commit') this.settleHeld();
    });
  }

  async deleteRecords(partition: number, below: number): Promise<ErrorCode> {
    this.#logs[partition] = this.#log(partition).filter((it) => it.nextOffset > below);
    return ErrorCode.NONE;
  }

  /** The number of batches in the log. */
  batchesIn(partition: number): number {
    return this.#log(partition).length;
  }

  settleHeld(errorCode: ErrorCode = ErrorCode.NONE): void {
    for (const settle of this.#held.splice(0)) settle(errorCode);
  }

  /** Another broker takes over, or this one restarts. Only the logs remain. */
  async restart(): Promise<void> {
    this.coordinator.close();
    this.settleHeld(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    await this.clock.settle();
    this.coordinator = new ShareStateCoordinator(this);
    await this.lead();
  }

  async lead(): Promise<void> {
    this.#epoch++;
    for (let partition = 0; partition < this.config.topicPartitions; partition++)
      await this.coordinator.load(partition, this.#epoch, this.#read(partition));
  }

  async *#read(partition: number): AsyncGenerator<Uint8Array, void, undefined> {
    for (const { bytes } of this.#log(partition)) yield bytes;
  }

  #log(partition: number): LoggedBatch[] {
    return (this.#logs[partition] ??= []);
  }
}
