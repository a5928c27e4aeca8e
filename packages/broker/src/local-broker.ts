/** Lets a server in the broker's own process append to and read the partitions that the broker leads. */
import type { PartitionLog } from '@odradek/log';
import type { LocalAppend, LocalBroker, LocalLeader, LocalRead } from '@odradek/ports';
import { ErrorCode, offset } from '@odradek/protocol';
import type { PartitionReplica } from '@odradek/replication';
import type { Broker } from './broker.ts';
import type { BrokerServices } from './services.ts';

type Leadership = NonNullable<PartitionReplica['leadership']>;

/** The caller has all rights. The broker must be running. */
export function localBrokerOf(broker: Broker): LocalBroker {
  return broker.attach((services) => new RunningBroker(services, !broker.isMember));
}

class RunningBroker implements LocalBroker {
  readonly isStandalone: boolean;
  readonly nodeId: number;
  isStopped = false;
  readonly #services: BrokerServices;

  constructor(services: BrokerServices, isStandalone: boolean) {
    this.#services = services;
    this.isStandalone = isStandalone;
    this.nodeId = services.nodeId;
  }

  leaderOf(topic: string, partition: number): LocalLeader | undefined {
    const replica = this.#services.replicas.get(topic, partition);
    if (replica?.leadership === undefined || replica.log === undefined) return undefined;
    const leader = new LedPartition(this, topic, replica, replica.leadership, replica.log);
    return leader.isLeading ? leader : undefined;
  }

  whyReadOnly(topic: string): string | undefined {
    return this.#services.whyReadOnly?.(topic);
  }

  stop(): void {
    this.isStopped = true;
  }
}

class LedPartition implements LocalLeader {
  readonly epoch: number;
  readonly #broker: RunningBroker;
  readonly #topic: string;
  readonly #replica: PartitionReplica;
  readonly #leadership: Leadership;
  readonly #log: PartitionLog;
  #isLeading = true;

  constructor(
    broker: RunningBroker,
    topic: string,
    replica: PartitionReplica,
    leadership: Leadership,
    log: PartitionLog,
  ) {
    this.epoch = leadership.assignment.leaderEpoch;
    this.#broker = broker;
    this.#topic = topic;
    this.#replica = replica;
    this.#leadership = leadership;
    this.#log = log;
  }

  get isLeading(): boolean {
    // A codec may have to be loaded first, which only a request can wait for.
    const { compressionType } = this.#log.config;
    return (this.#isLeading &&=
      !this.#broker.isStopped &&
      !this.#leadership.isOver &&
      (compressionType === 'producer' || compressionType === 'uncompressed'));
  }

  get logStartOffset(): number {
    return this.#log.logStartOffset;
  }

  get highWatermark(): number {
    const { highWatermark } = this.#log;
    return highWatermark >= this.#leadership.epochStartOffset ? highWatermark : -1;
  }

  get lastStableOffset(): number {
    return this.#log.lastStableOffset;
  }

  append(records: Uint8Array, onFlushed: () => void): LocalAppend {
    const reason = this.#broker.whyReadOnly(this.#topic);
    if (reason !== undefined)
      return { status: 'refused', errorCode: ErrorCode.KAFKA_STORAGE_ERROR, message: reason };
    if (!this.#leadership.isUnderMinIsr)
      return this.#replica.append({ records, acks: 1, origin: 'client' }, onFlushed);
    const message = 'fewer replicas are in sync than min.insync.replicas';
    return { status: 'refused', errorCode: ErrorCode.NOT_ENOUGH_REPLICAS, message };
  }

  read(from: number, maxBytes: number): LocalRead | Promise<LocalRead> {
    return this.#replica.read({
      fetchOffset: offset(from),
      currentLeaderEpoch: this.epoch,
      lastFetchedEpoch: -1,
      maxBytes,
      atLeastOneBatch: true,
      isolation: 'readCommitted',
    });
  }

  readCached(from: number): Uint8Array | undefined {
    return this.#log.readCached(offset(from));
  }

  watch(watcher: () => void): void {
    this.#replica.watch(watcher);
  }

  unwatch(watcher: () => void): void {
    this.#replica.unwatch(watcher);
  }
}
