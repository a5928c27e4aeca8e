import type { ClientHost } from '../host.ts';
import { metadataApi } from './api.ts';
import { BrokerConnection } from './broker-connection.ts';
import { ClusterBase } from './cluster-base.ts';
import type { ClusterOptions, ClusterProtocol } from './cluster-base.ts';

export type { AskOptions, ClusterOptions, MetadataQuery } from './cluster-base.ts';
export type { PartitionLeader, PartitionMetadata, TopicMetadata } from './leaders-seen.ts';

/** @internal */
export const kafkaProtocol: ClusterProtocol = {
  connect: (...target) => BrokerConnection.open(...target),
  metadataApi,
};

/**
 * The connection of a program to a Kafka cluster. `Producer`, `Consumer` and `Admin` work over a `Cluster`, and several
 * of them can share one. Most programs use the cluster that `connect` creates: `bus.cluster`.
 *
 * Nothing is dialled before the first request. Lost connections are opened again when they are next needed. Close the
 * cluster when the program is done with it: open connections keep a Node process running.
 *
 * @example
 * ```js
 * import { Cluster, createClientHost } from 'odradek';
 *
 * const cluster = new Cluster(createClientHost(), { bootstrap: [{ host: '127.0.0.1', port: 9092 }] });
 * const { brokers } = await cluster.metadata({ topics: [] });
 * console.log(brokers.map(({ nodeId, host, port }) => `${nodeId}: ${host}:${port}`));
 * cluster.close();
 * ```
 */
export class Cluster extends ClusterBase {
  /** Throws RangeError when `bootstrap` is empty. */
  constructor(host: ClientHost, options: ClusterOptions) {
    super(host, options, kafkaProtocol);
  }

  /** @internal The cluster of a page's bus exists before this class is loaded. */
  static override [Symbol.hasInstance](value: object): boolean {
    return (this === Cluster ? ClusterBase : this).prototype.isPrototypeOf(value);
  }
}
