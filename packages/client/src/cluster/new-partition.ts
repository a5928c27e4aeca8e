/**
 * Gets a topic's metadata when the caller needs a particular partition. If that partition was added a moment ago, some
 * brokers may not know it yet, so the lookup is retried for a short time while the partition is missing.
 */
import type { Cluster, TopicMetadata } from './cluster.ts';
import { backoffMs, pause } from '../errors/retry.ts';

/** For this long, a broker may not know a partition that was just added. */
const KNOWN_WITHIN_MS = 1_000;

/** Asks for the topic's metadata, and asks again for up to a second while the topic lacks this partition. */
export async function topicWith(
  cluster: Cluster,
  topic: string,
  partition: () => number,
  options: Parameters<Cluster['topic']>[1],
): Promise<TopicMetadata> {
  const { host, retry } = cluster;
  const endMs = host.clock.monotonicMs() + KNOWN_WITHIN_MS;
  for (let tries = 0; ; tries += 1) {
    const found = await cluster.topic(topic, options);
    if (partition() < found.partitions.length || host.clock.monotonicMs() >= endMs) return found;
    await pause(host, backoffMs(host, retry, tries));
  }
}
