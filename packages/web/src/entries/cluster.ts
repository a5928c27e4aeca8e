/** The entry point `odradek/cluster`: several brokers in one page, for demos and tests. */
import { makeClusterWorker, makeWorker } from '#worker-maker';
import { checkOptions } from '@odradek/ports/options';
import { clusterWorker } from '../cluster/shared-cluster.ts';
import { startCluster as startClusterWith } from '../cluster/start-cluster.ts';
import type { StartClusterOptions, StartedCluster } from '../cluster/start-cluster.ts';
import { startClusterOptions } from '../option-tables.ts';

export { SharedCluster } from '../cluster/shared-cluster.ts';
export type {
  BrokerState,
  ClusterOrder,
  ReplicaTail,
  SharedBrokerState,
} from '../cluster/shared-cluster.ts';
export type {
  ClusterBroker,
  ClusterBrokerStatus,
  StartClusterOptions,
  StartedCluster,
} from '../cluster/start-cluster.ts';
export { HostedBrokerError } from '../worker/failure.ts';

/**
 * Starts a cluster of brokers in this page. Resolves when all brokers are running. The data of broker 2 of the cluster
 * `demo` has the name `demo-2`, so a cluster with the same name finds its data again.
 *
 * @throws HostedBrokerError when a broker or its worker cannot start
 * @throws VolumeError of kind `locked` when another page uses the data
 *
 * @example
 * ```js
 * import { connect } from 'odradek';
 * import { startCluster } from 'odradek/cluster';
 *
 * const cluster = await startCluster({ name: 'demo', brokers: 3 });
 * const bus = await connect({ host: cluster.clientHost, brokers: cluster.bootstrap });
 * await bus.admin.createTopic({ name: 'events', replicationFactor: 3 });
 * await bus.send('events', { value: 'hello' });
 * await bus.close();
 * await cluster.close();
 * ```
 */
export const startCluster = async (options: StartClusterOptions): Promise<StartedCluster> => {
  checkOptions('startCluster', options, startClusterOptions());
  const worker = options.worker ?? (await makeWorker('broker', options.storage));
  return startClusterWith({ ...options, ...(worker && { worker }) });
};

/**
 * Loads the code for a bus that runs on three brokers. Pass the result to `openBus` or `shareBroker` as `worker`.
 */
export const loadClusterWorker = async (): Promise<() => Worker> =>
  (await makeClusterWorker()) ?? clusterWorker;
