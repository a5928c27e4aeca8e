/**
 * If browser tabs share a cluster of brokers, each tab runs this file in a web worker. One of these workers is elected
 * to run the cluster. It starts an additional worker for each broker, and connects clients to the brokers. Tabs that
 * share a single broker use tab.worker.ts instead.
 */
import type { Connection } from '@odradek/ports';
import type { LedHost } from '../tabs/leadership.ts';
import type { StartOptions } from '../worker/control.ts';
import { exposeTab } from '../worker/tab-control.ts';
import { joinConnections } from './join-connections.ts';
import {
  clusterChannel,
  type BrokerState,
  type ClusterOrder,
  type ClusterMessage,
} from './shared-control.ts';
import { startCluster, type ClusterBroker, type StartedCluster } from './start-cluster.ts';

let cluster: StartedCluster | undefined;

async function lead(options: StartOptions, epochSeen: number): Promise<LedHost> {
  // The holder of the leader's lock owns the data. A previous holder has ended, or its brokers hang and have not
  // answered for seconds.
  const started = await startCluster({ ...withoutEmptyMirror(options), takeOver: true });
  const channel = clusterChannel(options.name);
  const send = (message: ClusterMessage): void => channel.postMessage(message);
  const report = async (): Promise<void> => {
    const brokers = await statesOf(started);
    // Another worker may lead by now, and sending on a closed channel throws.
    if (cluster === started) send({ type: 'tell', brokers });
  };
  const reading = new Set<string>();
  const reportTail = async (
    broker: ClusterBroker,
    topic: string,
    partition: number,
  ): Promise<void> => {
    const { nodeId } = broker;
    const replica = `${nodeId} ${partition} ${topic}`;
    if (reading.has(replica)) return;
    reading.add(replica);
    // A log can close while it is read. The broker then gives no answer, as when it is down.
    const tail = await broker.readTail(topic, partition).catch(() => undefined);
    reading.delete(replica);
    if (tail && cluster === started)
      send({ type: 'tail', tail: { ...tail, nodeId, topic, partition } });
  };
  channel.addEventListener('message', ({ data }) => {
    const message = data as ClusterMessage;
    if (message.type === 'ask') void report();
    if (message.type === 'askTails')
      for (const each of started.brokers) void reportTail(each, message.topic, message.partition);
    if (message.type !== 'order') return;
    const broker = started.brokers.find(({ nodeId }) => nodeId === message.nodeId);
    if (broker === undefined) return;
    // The states are reported whether or not the command succeeded.
    void Promise.resolve(execute(broker, message.order)).then(report, report);
    void report();
  });
  cluster = started;
  void report();
  const epochs = await Promise.all(
    started.brokers.map(async (broker) => {
      const status = await broker.status();
      return 'epoch' in status ? status.epoch : 0;
    }),
  );
  return {
    // Each broker counts its starts, and all brokers have just started. So this epoch is higher than any before, except
    // if the storage was cleared; then `epochSeen` is higher.
    epoch: Math.max(...epochs, epochSeen + 1),
    accept: (connection, to) => void forward(started, connection, to),
    async stop() {
      channel.close();
      // This worker may lead again by now.
      if (cluster === started) cluster = undefined;
      await started.close();
    },
  };
}

/** Every bus with a server has the option `mirror`, in case a tab wants a copy later. */
const withoutEmptyMirror = ({ mirror, ...options }: StartOptions): StartOptions =>
  mirror === undefined || mirror.topics.length === 0 ? options : { ...options, mirror };

const ORDERS: readonly ClusterOrder[] = ['start', 'terminate', 'leaveNetwork', 'joinNetwork'];

/** Carries out a command that a page has sent through `SharedCluster`. */
function execute(broker: ClusterBroker, order: ClusterOrder): Promise<void> | void {
  return ORDERS.includes(order) ? broker[order]() : undefined;
}

const statesOf = ({ brokers }: StartedCluster) =>
  Promise.all(
    brokers.map(async (broker) => ({ nodeId: broker.nodeId, state: await stateOf(broker) })),
  );

async function stateOf(broker: ClusterBroker): Promise<BrokerState> {
  const { state } = await broker.status();
  if (state === 'down') return 'down';
  if (broker.isCutOff) return 'cutOff';
  return state === 'running' ? 'running' : 'starting';
}

/**
 * Connects a client to the broker that it requests. A new client knows only the address of the bus, and gets any
 * broker.
 */
async function forward(
  { clientHost, brokers }: StartedCluster,
  connection: Connection,
  to: string,
): Promise<void> {
  const asked = brokers.filter(({ address }) => address === to);
  for (const { address } of asked.length > 0 ? asked : brokers) {
    const [host, port] = address.split(':') as [string, string];
    const found = await clientHost.dial({ host, port: Number(port) }).catch(() => undefined);
    if (found !== undefined) return joinConnections(connection, found);
  }
  connection.destroy();
}

exposeTab({
  candidate: (options) => ({ isMember: true, start: (_, highest) => lead(options, highest) }),
  async status() {
    const statuses = await Promise.all((cluster?.brokers ?? []).map((broker) => broker.status()));
    return statuses.find((status) => 'epoch' in status);
  },
  // The brokers run in workers of their own, which load their code when they have started.
  async preload() {},
});
