/** Connects a tab's client to the broker that all tabs share. */
import type { Cluster } from '@odradek/client';
import { AllWishes } from '../mirror/all-wishes.ts';
import { HOSTED_ENDPOINT } from '../worker/endpoint.ts';
import type { SharedBroker } from '../worker/share-broker.ts';
import type { BusNetwork } from './bus-network.ts';
import { PatientCluster } from './patient-cluster.ts';

/** @param name - the name of the bus's storage */
export function connectLocally(
  name: string,
  shared: SharedBroker,
  network: BusNetwork | undefined,
): Cluster {
  const { dial } = shared.clientHost;
  const host = { ...shared.clientHost, dial: network?.through('tabs', dial) ?? dial };
  const all = new AllWishes(name);
  void all.refresh();
  const cluster = new PatientCluster(host, { bootstrap: [HOSTED_ENDPOINT] }, name, {
    get topics() {
      // This tab's own wishes count at once, before their lock is granted.
      return [...shared.wanted, ...all.selections].flatMap(({ topics }) => topics);
    },
    refresh: () => all.refresh(),
  });
  cluster.status.subscribe(() => {
    if (cluster.isClosed) all.close();
  });
  return cluster;
}
