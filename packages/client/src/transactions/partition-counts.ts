/** Caches the number of partitions of each topic, so that transactions need fewer Metadata requests. */
import type { Cluster } from '../cluster/cluster.ts';
import { topicWith } from '../cluster/new-partition.ts';
import { METADATA_AGE_MS } from '../producer/accumulator.ts';

export class PartitionCounts {
  readonly #cluster: Cluster;
  readonly #mayCreate: boolean;
  readonly #known = new Map<string, { readonly count: number; readonly untilMs: number }>();

  constructor(cluster: Cluster, mayCreate: boolean) {
    this.#cluster = cluster;
    this.#mayCreate = mayCreate;
  }

  /**
   * Returns a known number without a promise, because this function is called for each record. If the record names a
   * partition that is not known yet, the metadata is loaded again.
   */
  of(topic: string, partition = 0): number | Promise<number> {
    const known = this.#known.get(topic);
    const isKnown = known !== undefined && this.#cluster.host.clock.monotonicMs() < known.untilMs;
    return isKnown && partition < known.count ? known.count : this.#load(topic, partition);
  }

  forget(topic: string): void {
    this.#known.delete(topic);
  }

  async #load(topic: string, partition: number): Promise<number> {
    const options = { mayCreate: this.#mayCreate };
    const { partitions } = await topicWith(this.#cluster, topic, () => partition, options);
    const untilMs = this.#cluster.host.clock.monotonicMs() + METADATA_AGE_MS;
    this.#known.set(topic, { count: partitions.length, untilMs });
    return partitions.length;
  }
}
