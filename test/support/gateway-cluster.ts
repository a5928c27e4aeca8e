/**
 * Starts three Apache Kafka brokers behind two gateways, which are proxies for Kafka clients. Tests can use
 * `GatewayCluster` in place of a cluster of three Odradek brokers (`ClusterProcesses` in cluster-processes.ts), because
 * both classes have the same methods for killing, restarting and connecting.
 */
import { Cluster } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import { GatewayProcess } from './gateway-process.ts';
import { findKafka } from './java.ts';
import { startKafkaCluster } from './kafka-cluster.ts';
import type { KafkaProcess } from './kafka-process.ts';

export interface GatewayClusterOptions {
  readonly config?: Readonly<Record<string, string>>;
  /** The configuration of a gateway with these ports. */
  readonly own: (ports: {
    readonly port: number;
    readonly httpPort: number;
  }) => Promise<Readonly<Record<string, string>>>;
}

export class GatewayCluster implements AsyncDisposable {
  readonly #kafka: readonly KafkaProcess[];
  readonly #gateways: readonly GatewayProcess[];

  static async start({ config, own }: GatewayClusterOptions): Promise<GatewayCluster> {
    const found = await findKafka();
    const kafka = await startKafkaCluster(found, 3, config);
    const brokers = kafka.map(({ bootstrap }) => bootstrap);
    const gateways = [
      await GatewayProcess.start({ brokers, config: own }),
      await GatewayProcess.start({ brokers, config: own }),
    ];
    return new GatewayCluster(kafka, gateways);
  }

  private constructor(kafka: readonly KafkaProcess[], gateways: readonly GatewayProcess[]) {
    this.#kafka = kafka;
    this.#gateways = gateways;
  }

  /** Here and in `start`, the numbers 1 and 2 select the gateways, and 3 selects one of the Kafka brokers. */
  async kill(number: number): Promise<void> {
    await (this.#gateways[number - 1]?.end('SIGKILL') ?? this.#kafka[0]!.kill());
  }

  async start(number: number): Promise<void> {
    await (this.#gateways[number - 1] ?? this.#kafka[0]!).start();
  }

  async killAll(): Promise<void> {
    await Promise.all([1, 2, 3].map((number) => this.kill(number)));
  }

  async startAll(): Promise<void> {
    await Promise.all([1, 2, 3].map((number) => this.start(number)));
  }

  /** A client that connects to Kafka directly. */
  connect(): Cluster {
    const bootstrap = this.#kafka.map(({ port }) => ({ host: '127.0.0.1', port }));
    return new Cluster(createClientHost(), { bootstrap });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#gateways.map((it) => it.end('SIGKILL')));
    await Promise.all(this.#kafka.map((it) => it.dispose()));
  }
}
