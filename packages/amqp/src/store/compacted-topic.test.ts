/** Tests the creation of a compacted topic in a cluster whose brokers are still registering. */
import { BrokerError } from '@odradek/client';
import { silentLogger } from '@odradek/ports';
import { ErrorCode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { CompactedTopic } from './compacted-topic.ts';

/** One more broker has registered at each look, up to `size`. A creation that passes the count fails in another way, which ends the test. */
function topicIn(size: number) {
  let count = 0;
  const cluster = {
    host: { clock: { setTimeout: (callback: () => void) => callback() } },
    metadata: async () => ({
      brokers: Array.from({ length: Math.min(++count, size) }),
      topics: [{ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }],
    }),
  };
  const admin = {
    async createTopic({ replicationFactor }: { replicationFactor?: number }) {
      if (Math.min(count, size) < 3) throw new BrokerError(ErrorCode.INVALID_REPLICATION_FACTOR);
      throw new Error(`created with ${replicationFactor} replicas`);
    },
  };
  const client = { cluster, admin } as never;
  return new CompactedTopic({ name: 'a', configs: {}, client, logger: silentLogger, apply() {} });
}

it('waits for the brokers that its replicas need', async () => {
  await expect(topicIn(3).open()).rejects.toThrow('created with 3 replicas');
});

it('gives up if they do not come', async () => {
  await expect(topicIn(2).open()).rejects.toThrow('INVALID_REPLICATION_FACTOR');
});
