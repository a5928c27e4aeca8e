import type { Broker } from '@odradek/broker';
import { WriteCheck } from '@odradek/broker/write-check';
import { monitorOf, type MonitorSource, type Monitored } from './monitor.ts';

/** With rooms, only the app's partitions count, whichever broker leads them. */
export function monitorOfBroker(broker: Broker, rooms: MonitorSource | undefined): Monitored {
  const check = new WriteCheck(broker);
  const own: MonitorSource = {
    writeProblems: async () => [
      ...(await check.ofBroker()),
      ...(rooms ? [] : check.ofPartitions()),
    ],
    metrics: () => broker.metrics(),
  };
  return monitorOf(own, rooms);
}
