/**
 * Starts a broker that keeps up-to-date copies (mirrors) of another cluster's topics. The broker runs in the test's own
 * process and stores its data in memory.
 */
import { Mirror } from '@odradek/broker/mirror';
import { Cluster } from '@odradek/client';
import { ClusterSource } from '@odradek/client/mirror-source';
import { createClientHost } from '@odradek/node';
import type { Endpoint } from '@odradek/ports';
import { connectionPair } from '../../packages/broker/src/testing/connection-pair.ts';
import { startTestBroker } from '../../packages/broker/src/testing/test-broker.ts';
import { rawBatches } from './raw-batches.ts';
import { until } from './until.ts';

export interface MirroringBroker extends AsyncDisposable {
  /** A client of this broker. */
  readonly cluster: Cluster;
  readonly mirror: Mirror;
  /** Waits until the mirror has the same batches as the source, and at least one. */
  untilEqual(source: Cluster, topic: string): Promise<void>;
}

export const startMirroring = async (
  bootstrap: readonly Endpoint[],
  topics: readonly string[],
): Promise<MirroringBroker> => {
  const local = await startTestBroker();
  const dial = async () => {
    const { ends } = connectionPair();
    local.broker.accept(ends[1], 'PLAINTEXT');
    return ends[0];
  };
  const cluster = new Cluster(
    { ...createClientHost(), dial },
    { bootstrap: [{ host: 'broker', port: 9092 }] },
  );
  const source = new ClusterSource(createClientHost(), { bootstrap });
  const isWanted = (topic: string): boolean => topics.includes(topic);
  const mirror = local.broker.attach(
    (services) => new Mirror({ services, source, topics, isWanted }),
  );
  return {
    cluster,
    mirror,
    untilEqual: (there, topic) =>
      until(async () => {
        const [ours, theirs] = await Promise.all(
          [cluster, there].map((it) => rawBatches(it, topic, 0).catch(() => [])),
        );
        return theirs!.length > 0 && ours!.join() === theirs!.join();
      }, 30_000),
    async [Symbol.asyncDispose]() {
      cluster.close();
      await local.stop();
    },
  };
};
