/**
 * Lets tests that were written for a single broker run against gateways, which are proxies for Kafka clients. In place
 * of the broker, it starts two gateways in front of three Apache Kafka brokers. When a test asks to stop or kill its
 * broker, only the first gateway is shut down, and the clients can continue with the second.
 */
import type { BrokerControl, BrokerOptions, ControlledBroker } from './broker-control.ts';
import { GatewayProcess } from './gateway-process.ts';
import { findKafka } from './java.ts';
import { startKafkaCluster } from './kafka-cluster.ts';
import type { KafkaProcess } from './kafka-process.ts';

interface Entry {
  readonly kafka: readonly KafkaProcess[];
  readonly gateways: readonly [GatewayProcess, GatewayProcess];
}

export function controlGateways(): BrokerControl & AsyncDisposable {
  const entries = new Map<string, Entry>();
  let nextId = 0;
  const firstOf = ({ id }: ControlledBroker): GatewayProcess => entries.get(id)!.gateways[0];
  const dispose = async (id: string): Promise<void> => {
    const { kafka, gateways } = entries.get(id)!;
    entries.delete(id);
    await Promise.all(gateways.map((it) => it.end('SIGKILL')));
    await Promise.all(kafka.map((it) => it.dispose()));
  };
  return {
    async start({ config = {} }: BrokerOptions = {}) {
      const kafka = await findKafka();
      const own = Object.entries(config).filter(([key]) => key.startsWith('odradek.'));
      const others = Object.entries(config).filter(([key]) => !key.startsWith('odradek.'));
      const cluster = await startKafkaCluster(kafka, 3, Object.fromEntries(others));
      const options = {
        brokers: cluster.map(({ bootstrap }) => bootstrap),
        config: Object.fromEntries(own),
      };
      const gateways = await Promise.all([
        GatewayProcess.start(options),
        GatewayProcess.start(options),
      ]);
      const [first, second] = gateways;
      const id = String((nextId += 1));
      entries.set(id, { kafka: cluster, gateways });
      const { kafka: tcp, webSocket } = first;
      return { id, kafka: tcp, webSocket, others: [second.webSocket] };
    },
    stop: (broker) => firstOf(broker).end('SIGTERM'),
    kill: (broker) => firstOf(broker).end('SIGKILL'),
    restart: (broker) => firstOf(broker).start(),
    dispose: ({ id }) => dispose(id),
    log: (broker) => Promise.resolve(firstOf(broker).log),
    async [Symbol.asyncDispose]() {
      await Promise.all([...entries.keys()].map(dispose));
    },
  };
}
