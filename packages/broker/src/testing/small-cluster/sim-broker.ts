/**
 * A simulated broker in a test cluster that has only one partition. The broker holds a replica of that partition. Its
 * disk is simulated, but the log, the replica with its state machine, and the fetcher are the real code. The broker can
 * lose power, be killed or stop cleanly, and then start again with the data on its disk.
 */
import { defaultLogConfig, type LogConfig, type PartitionLog } from '@odradek/log';
import type { Random } from '@odradek/ports';
import { ErrorCode, nodeId, type FetchResponse, type NodeId } from '@odradek/protocol';
import type { PartitionReplica } from '@odradek/replication';
import { MemoryDisk } from '@odradek/storage/memory';
import {
  replicaLogKey,
  type ReplicaLogInfo,
} from '../../parts/cluster/controller/unclean-recovery.ts';
import { BrokerRun, TOPIC, TOPIC_ID } from './broker-run.ts';
import type { FetchInput, SimCluster, SimLeader } from './sim-cluster.ts';

const LOG_FILE = `${TOPIC}-0/00000000000000000000.log`;

export class SimBroker implements SimLeader {
  readonly nodeId: NodeId;
  readonly disk: MemoryDisk;
  readonly #cluster: SimCluster;
  readonly #config: LogConfig;
  /** The parts that end with this run of the broker. */
  #run: BrokerRun | undefined;
  #runs = 0;
  #cleanEpoch = -1;
  #wasClean = true;
  #wasPowerLoss = true;
  #isStopping = false;

  constructor(id: number, cluster: SimCluster, random: Random, config: Partial<LogConfig>) {
    this.nodeId = nodeId(id);
    this.#cluster = cluster;
    this.#config = { ...defaultLogConfig, ...config };
    const { clock } = cluster;
    this.disk = new MemoryDisk({
      random,
      traits: { durability: 'disk' },
      pace: (operation) =>
        operation === 'sync' ? clock.sleep(1 + (random.uint32() % 40)) : undefined,
    });
  }

  /** The broker is down, and no clean stop is in progress. */
  get mayStart(): boolean {
    return this.#run === undefined && !this.#isStopping;
  }

  get isUp(): boolean {
    return this.#run !== undefined;
  }

  get replica(): PartitionReplica | undefined {
    return this.#run?.replica;
  }

  get log(): PartitionLog | undefined {
    return this.#run?.replica.log;
  }

  /** The number of starts. What was observed in one run need not hold in the next. */
  get runs(): number {
    return this.#runs;
  }

  get state(): string {
    return JSON.stringify(this.#run?.actor.getSnapshot().value ?? 'down');
  }

  start(): void {
    this.#runs++;
    this.#run = new BrokerRun(this.nodeId, this.disk.mount(), this.#cluster, this.#config, {
      runs: this.#runs,
      wasClean: this.#wasClean,
      wasPowerLoss: this.#wasPowerLoss,
      cleanEpoch: this.#cleanEpoch,
    });
    this.#wasClean = false;
    this.#cleanEpoch = -1;
  }

  /** With `isPower` unflushed data may be lost. Otherwise only the process ends. */
  crash(isPower: boolean): void {
    this.#run?.end();
    this.#run = undefined;
    this.#wasPowerLoss = isPower;
    if (isPower) this.disk.crash();
    else this.disk.kill();
  }

  /** Stops cleanly: closes the log, and keeps the broker epoch for the next registration. */
  async stop(): Promise<void> {
    const run = this.#run;
    if (run === undefined || run.replica.log === undefined) return;
    this.#run = undefined;
    run.end();
    this.#isStopping = true;
    try {
      await run.replica.log.close({ clean: true });
      await run.volume.close();
      this.#wasClean = true;
      // If the broker has not registered in this run, nothing has changed since the previous clean stop.
      this.#cleanEpoch = run.brokerEpoch >= 0 ? run.brokerEpoch : run.cleanEpochBefore;
    } catch {
      this.disk.kill();
    }
    this.#isStopping = false;
  }

  /** Answers a fetch for the partition, as over a peer connection. */
  serveFetch(request: FetchInput): Promise<FetchResponse> | undefined {
    return this.#run?.serveFetch(request);
  }

  endOfEpoch(
    currentLeaderEpoch: number,
    epoch: number,
  ): Promise<{ errorCode: ErrorCode; endOffset: number }> | undefined {
    const replica = this.#run?.replica;
    if (replica === undefined) return undefined;
    const errorCode = replica.leaderError(currentLeaderEpoch);
    const endOffset =
      errorCode === ErrorCode.NONE ? replica.endOffsetForEpoch(epoch).endOffset : -1;
    return Promise.resolve({ errorCode, endOffset });
  }

  /** Changes one bit of the log's file, at this fraction of its length. Returns false if the file is empty. */
  corruptLog(fraction: number): boolean {
    const size = this.disk.files.get(LOG_FILE)?.sizeBytes ?? 0;
    if (size === 0) return false;
    this.disk.corrupt(LOG_FILE, Math.min(size - 1, Math.floor(size * fraction)), 0x10);
    return true;
  }

  /** The state of the log that the broker reports to the controller (KIP-966). */
  logInfo(): Promise<ReadonlyMap<string, ReplicaLogInfo>> | undefined {
    const info = this.#run?.logInfo();
    return this.#run && Promise.resolve(new Map(info && [[replicaLogKey(TOPIC_ID, 0), info]]));
  }

  metadataGrew(): void {
    this.#run?.followMetadata();
  }

  describe(): string {
    const { log, replica } = this;
    if (log === undefined || replica === undefined) return `${this.nodeId} down`;
    const { assignment, leadership } = replica;
    return `${this.nodeId} ${this.state} e${assignment?.leaderEpoch}/${assignment?.partitionEpoch} leo ${log.logEndOffset} fl ${log.flushedOffset} hw ${log.highWatermark}${
      leadership === undefined
        ? ''
        : ` isr ${leadership.isr.committed.join()} max ${leadership.isr.maximal.join()}`
    }`;
  }
}
