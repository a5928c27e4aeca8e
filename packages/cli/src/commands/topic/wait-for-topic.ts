/** Waits until a new topic appears in the brokers' metadata. */
import { BrokerError } from '@odradek/client';
import type { Cluster, TopicMetadata } from '@odradek/client';
import { ErrorCode } from '@odradek/protocol';

const POLL_INTERVAL_MS = 50;

export async function waitForTopic(cluster: Cluster, name: string): Promise<TopicMetadata> {
  const { clock } = cluster.host;
  const deadlineMs = clock.monotonicMs() + cluster.retry.timeoutMs;
  for (;;) {
    try {
      return await cluster.topic(name);
    } catch (error) {
      const isUnknown =
        error instanceof BrokerError && error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
      if (!isUnknown || clock.monotonicMs() >= deadlineMs) throw error;
    }
    await new Promise<void>((resolve) => clock.setTimeout(resolve, POLL_INTERVAL_MS));
  }
}
