/** One partition, through the port that fits its present leader. */
import type { BrokerError, Cluster } from '@odradek/client';
import type { LocalBroker } from '@odradek/ports';
import { ErrorCode, type RecordWithTexts } from '@odradek/protocol';
import type { WorkBudget } from '../work-budget.ts';
import { DirectPort, type DirectHandler } from './direct-port.ts';
import { KafkaPort } from './kafka-port.ts';
import type { DescribedTopic, LeaderWatch } from './leader-watch.ts';
import { errorAt, type FetchedData, type LogPort, type Place } from './log-port.ts';

export interface Brokers {
  readonly leaders: LeaderWatch;
  /** The one in this process. */
  readonly localBroker: LocalBroker | undefined;
  /** For the committed batches that the local broker hands over. */
  readonly commitBudget: WorkBudget;
}

export class PartitionClient implements LogPort, Place {
  readonly cluster: Cluster;
  readonly topic: string;
  readonly partition: number;
  readonly handler: DirectHandler = { onCommitted: () => false, onProgress() {} };
  readonly #leaders: LeaderWatch;
  readonly #kafka: KafkaPort;
  readonly #commitBudget: WorkBudget;
  #localBroker: LocalBroker | undefined;
  #direct: DirectPort | undefined;
  #followed: LogPort | undefined;
  /** The latest leader epoch that the cluster has described. A broker that is cut off may still lead an earlier one. */
  #describedEpoch = -1;

  constructor({ leaders, localBroker, commitBudget }: Brokers, topic: string, partition: number) {
    this.cluster = leaders.cluster;
    this.topic = topic;
    this.partition = partition;
    this.#leaders = leaders;
    this.#localBroker = localBroker;
    this.#commitBudget = commitBudget;
    this.#kafka = new KafkaPort(leaders, topic, partition);
  }

  /** Whether `follow` would go the same way as the last time, and so continues in the same log. */
  get isStillConnected(): boolean {
    const port = this.#port();
    return port === this.#followed && (port !== this.#kafka || this.#kafka.isStillConnected);
  }

  /** Set while the partition is followed directly. */
  get direct(): DirectPort | undefined {
    return this.#port() === this.#followed ? this.#direct : undefined;
  }

  /** The high watermark of the followed log, if no other broker can have a later one. */
  get certainEnd(): number | undefined {
    return this.#localBroker?.isStandalone ? this.direct?.leader.highWatermark : undefined;
  }

  append(records: readonly RecordWithTexts[], sequence?: number): Promise<number> {
    return this.#port().append(records, sequence);
  }

  read(offset: number, maxBytes: number): Promise<FetchedData | undefined> {
    return this.#port().read(offset, maxBytes);
  }

  follow(offset: number, maxBytes: number, waitMs: number): Promise<FetchedData | undefined> {
    return (this.#followed = this.#port()).follow(offset, maxBytes, waitMs);
  }

  /** Makes a `follow` that waits for a commit resolve or reject soon. */
  interruptFollow(): void {
    this.#direct?.interruptFollow();
    this.#kafka.stopFollowing();
  }

  offsetAt(end: 'start' | 'end'): Promise<number> {
    return this.#port().offsetAt(end);
  }

  /** Rejects if the topic is missing, or none of its partitions has a leader. */
  async describe(): Promise<DescribedTopic> {
    const topic = await this.#leaders.describe(this.topic);
    const codes = topic.partitions.map(({ errorCode }) => errorCode);
    const code = topic.errorCode || (codes.includes(ErrorCode.NONE) ? 0 : (codes[0] ?? 0));
    if (code !== ErrorCode.NONE) throw this.error(code);
    this.#describedEpoch = this.cluster.leader(this.topic, this.partition)?.epoch ?? -1;
    return topic;
  }

  /** The next `append` with a request opens a new connection. */
  reconnect(): void {
    this.#kafka.reconnect();
  }

  error(code: number, detail?: string | null): BrokerError {
    return errorAt(this, code, detail);
  }

  /** Ends the calls that wait for the local broker. Requests end with the cluster. */
  close(): void {
    this.#localBroker = undefined;
    this.#direct?.close();
  }

  /** Closes the partition's own connections, while the cluster stays in use. */
  disconnect(): void {
    this.#kafka.stopFollowing();
    this.#kafka.reconnect();
  }

  #port(): LogPort {
    if (this.#direct?.isOpen && this.#direct.leader.epoch >= this.#describedEpoch)
      return this.#direct;
    this.#direct?.close();
    this.#direct = undefined;
    const leader = this.#localBroker?.leaderOf(this.topic, this.partition);
    if (leader === undefined || leader.epoch < this.#describedEpoch) return this.#kafka;
    // A fetch may still wait at a former leader that does not answer.
    this.#kafka.stopFollowing();
    this.#direct = new DirectPort(leader, this, this.cluster, this.handler, this.#commitBudget);
    return this.#direct;
  }
}
