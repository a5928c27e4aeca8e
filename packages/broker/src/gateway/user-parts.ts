/**
 * A gateway is a proxy between clients and a Kafka cluster. This module creates `UserParts`, the components that send
 * requests to the cluster with one set of credentials. Usually the gateway uses its own credentials, so all clients
 * share one `UserParts` object. If the gateway uses the clients' credentials instead, there is one object for each set
 * of credentials.
 */
import type { Clock, RoomInspector } from '@odradek/ports';
import type { FetchServices } from '../services.ts';
import type { Capabilities } from './capabilities.ts';
import { Coordinators } from './coordinators.ts';
import { Forwarder } from './forwarder.ts';
import type { KnownCluster } from './known-cluster.ts';
import { SharedConnections, WaitingConnections } from './connection-names.ts';
import { Leaders } from './leaders.ts';
import type { PausedTopics } from './paused-topics.ts';
import { GatewayShares } from './queues/shares.ts';
import { ClusterReader } from './reads/cluster-reader.ts';
import type { RecordCache } from './reads/record-cache.ts';
import { SharedReads } from './reads/shared-reads.ts';
import { Tails } from './reads/tail.ts';
import type { RouteParts } from './routes.ts';
import type { Upstream } from './upstream.ts';

/** What all users share. */
export interface CommonParts {
  readonly cluster: KnownCluster;
  readonly capabilities: Capabilities;
  readonly cache: RecordCache;
  readonly services: Omit<FetchServices, 'relay'>;
  readonly pausedTopics: PausedTopics | undefined;
  readonly clock: Clock;
  readonly inspectRooms?: RoomInspector | undefined;
}

export interface UserParts extends RouteParts {
  /** Closes the connections to the cluster. */
  close(): void;
}

export function createUserParts(common: CommonParts, upstream: Upstream): UserParts {
  const { cluster, capabilities, cache, services, clock, pausedTopics } = common;
  const stopInforming = cluster.inform(upstream);
  const waitingConnections = new WaitingConnections(clock);
  const sharedConnections = new SharedConnections(clock);
  const reader = new ClusterReader(cluster, upstream, clock);
  const reads = new SharedReads({
    reader,
    tails: new Tails(reader, clock),
    cache,
    waitingConnections,
    clock,
  });
  upstream.onFetchConnectionLost(() => reads.contactLost());
  return {
    reads,
    reader,
    close() {
      stopInforming();
      upstream.close();
    },
    cluster,
    capabilities,
    pausedTopics,
    inspectRooms: common.inspectRooms,
    services: {
      ...services,
      relay: {
        answer: () => undefined,
        partition: (target, isolation) => reads.partition(target, isolation),
      },
    },
    forwarder: new Forwarder({
      upstream,
      sharedConnections,
      waitingConnections,
      cluster,
      coordinators: new Coordinators(upstream),
    }),
    leaders: new Leaders({ cluster, upstream, sharedConnections, nodeId: services.nodeId }),
    shares: new GatewayShares({
      upstream,
      waitingConnections,
      clock,
      cluster,
      access: services.access,
    }),
  };
}
