/**
 * Tracks the state of all partitions of a simulated cluster: leaders, in-sync replicas, logs and committed records. The
 * state is built from the events that the brokers report (BrokerObserver in ports/src/probe.ts). The checkers in
 * log-rules.ts, membership-rules.ts and quorum-rules.ts compare each event with this state to detect violations of
 * their rules.
 */
import type { ReplicaFacts } from '@odradek/ports';
import type { History, Rule } from './history.ts';
import { ReplicaModel } from './replica-model.ts';

export interface Registration {
  readonly leader: number;
  readonly leaderEpoch: number;
  readonly partitionEpoch: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly isrBrokerEpochs: readonly number[];
  readonly elr: readonly number[];
}

export interface WatchedPartition {
  readonly topic: string;
  readonly partition: number;
  /** By leader epoch: the leader, and its log end offset when the epoch began. */
  readonly leaders: Map<number, { readonly nodeId: number; readonly startOffset: number }>;
  /** By leader epoch and follower: the broker epochs with which the leader has proposed it for the ISR. */
  readonly joining: Map<string, Set<number>>;
  /** The highest high watermark of any replica. */
  committed: number;
  /** The digests of committed batches, by base offset. */
  readonly digests: Map<number, number>;
  /** The checksums of all batches, by base offset and epoch. */
  readonly written: Map<number, number>;
  readonly replicas: Map<number, ReplicaModel>;
  /** The newest registration that any node has received. */
  registration: Registration | undefined;
  /** The last partition epoch that each node has received. */
  readonly known: Map<number, number>;
}

/** The topic of the metadata quorum's log. */
export const METADATA = '__cluster_metadata';

export class WatchedPartitions {
  readonly #history: History;
  readonly #cluster: string;
  readonly #partitions = new Map<string, WatchedPartition>();

  constructor(history: History, cluster: string) {
    this.#history = history;
    this.#cluster = cluster;
  }

  all(): Iterable<WatchedPartition> {
    return this.#partitions.values();
  }

  ofTopic(topic: string): readonly WatchedPartition[] {
    return [...this.#partitions].filter(([key]) => key.startsWith(`${topic}-`)).map(([, it]) => it);
  }

  of({ topic, partition }: Pick<ReplicaFacts, 'topic' | 'partition'>): WatchedPartition {
    const key = `${topic}-${partition}`;
    let watched = this.#partitions.get(key);
    if (watched === undefined) {
      watched = {
        topic,
        partition,
        leaders: new Map(),
        joining: new Map(),
        committed: 0,
        digests: new Map(),
        written: new Map(),
        replicas: new Map(),
        registration: undefined,
        known: new Map(),
      };
      this.#partitions.set(key, watched);
    }
    return watched;
  }

  replica(facts: ReplicaFacts): ReplicaModel {
    const { replicas } = this.of(facts);
    let model = replicas.get(facts.nodeId);
    if (model === undefined) replicas.set(facts.nodeId, (model = new ReplicaModel()));
    return model;
  }

  violate(rule: Rule, { topic, partition }: ReplicaFacts, text: string): void {
    this.#history.violate(rule, `${this.#cluster}/${topic}-${partition}: ${text}`);
  }

  /** A replica has other bytes than the committed batch at this offset. */
  replicaDiffers(facts: ReplicaFacts, nodeId: number, base: number): void {
    this.violate(
      'replicas-differ',
      facts,
      `node ${nodeId} has another batch at ${base} than the committed one`,
    );
  }

  violateCluster(rule: Rule, text: string): void {
    this.#history.violate(rule, `${this.#cluster}: ${text}`);
  }

  /** Adds a line about a partition to the trace. */
  note({ topic, partition }: ReplicaFacts, text: string): void {
    this.#history.note(`${this.#cluster}/${topic}-${partition}`, text);
  }
}
