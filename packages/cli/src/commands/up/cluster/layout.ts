/**
 * Defines the layout of a development cluster that runs on one machine: the addresses and the folder of each broker.
 * The layout is saved in the cluster's data folder, so that a restarted broker keeps its addresses and the other
 * brokers can still reach it.
 */
import { join, resolve } from 'node:path';
import type { UpOptions } from '../options.ts';
import { UsageError } from '../../../host/world.ts';
import type { World } from '../../../host/world.ts';

export interface ClusterLayout {
  /** An odd number from 3. The node ids are 1 to this number. */
  readonly brokers: number;
  readonly host: string;
  /** Port of broker 1 for Kafka's protocol. The other brokers use the next ports. */
  readonly port: number;
  /** Port of broker 1 for HTTP and for the connections between brokers. The other brokers use the next ports. */
  readonly httpPort: number;
  /** The values of --config. They also apply to a broker that is started again. */
  readonly config: readonly string[];
  /** The values of --set, which apply in the same way. */
  readonly set: readonly string[];
  /** The value of --app, which applies in the same way. */
  readonly app?: string;
}

const BROKERS_MAX = 9;
const DATA_FOLDER_DEFAULT = '.odradek';
const KAFKA_PORT_DEFAULT = 9092;
/** The default distance between the first port for Kafka's protocol and the first one for HTTP: 9092 and 9192. */
const HTTP_PORT_DISTANCE = 100;
const PORT_MAX = 65_535;
export const VOTERS = 'controller.quorum.voters=';

export function checkBrokerCount(count: number): void {
  if (count === 1)
    throw new UsageError('--brokers 1: use `odradek up` without --brokers for a single broker');
  if (count % 2 === 0)
    throw new UsageError(
      `--brokers ${count}: ${count} brokers tolerate no more failures than ${count - 1}, and two halves that lose their connection have no majority. Use ${count + 1}`,
    );
  if (count > BROKERS_MAX)
    throw new UsageError(`--brokers ${count}: use at most ${BROKERS_MAX} brokers on one machine`);
}

/** Combines the options with the addresses of an earlier start, if there was one, and finds free ports for port 0. */
export async function planLayout(
  count: number,
  options: UpOptions,
  stored: ClusterLayout | undefined,
  world: World,
): Promise<ClusterLayout> {
  checkBrokerCount(count);
  if (stored !== undefined && stored.brokers !== count)
    throw new UsageError(
      `--brokers ${count}: the data folder contains a cluster of ${stored.brokers} brokers. Choose another --data-dir`,
    );
  const host = options.host ?? stored?.host ?? '127.0.0.1';
  const wanted = options.port ?? stored?.port ?? KAFKA_PORT_DEFAULT;
  const wantedHttp =
    options.httpPort ??
    (options.port === undefined ? stored?.httpPort : undefined) ??
    (wanted === 0 ? 0 : wanted + HTTP_PORT_DISTANCE);
  const free = wanted === 0 || wantedHttp === 0 ? await world.freePorts(2 * count) : 0;
  const port = wanted === 0 ? free : wanted;
  const httpPort = wantedHttp === 0 ? free + count : wantedHttp;
  checkPorts(port, httpPort, count);
  return {
    brokers: count,
    host,
    port,
    httpPort,
    // Absolute paths, because the next start may happen in another working directory.
    config: (options.config ?? []).map((path) => resolve(path)),
    set: options.set ?? [],
    ...(options.app !== undefined && { app: resolve(options.app) }),
  };
}

function checkPorts(port: number, httpPort: number, count: number): void {
  for (const [flag, first] of [
    ['--port', port],
    ['--http-port', httpPort],
  ] as const)
    if (first + count - 1 > PORT_MAX)
      throw new UsageError(
        `${flag} ${first}: ${count} consecutive ports are needed, and the highest port is ${PORT_MAX}`,
      );
  if (Math.abs(port - httpPort) < count)
    throw new UsageError(
      `--port ${port} and --http-port ${httpPort}: each needs ${count} consecutive ports, and these overlap`,
    );
}

/** The options of `odradek up` for one broker of the cluster. */
export const optionsOf = (
  layout: ClusterLayout,
  nodeId: number,
  clusterFolder: string,
  options: UpOptions,
): UpOptions => ({
  ...options,
  nodeId,
  dataDir: join(clusterFolder, `broker-${nodeId}`),
  host: options.host ?? layout.host,
  port: layout.port + nodeId - 1,
  httpPort: layout.httpPort + nodeId - 1,
  app: options.app ?? layout.app,
  config: options.config ?? layout.config,
  set: [votersOf(layout), ...(options.set ?? layout.set).map((it) => withOwnPort(it, nodeId))],
});

/** Broker 1 uses the given port for AMQP or ZooKeeper, and the other brokers use the next ports. */
const withOwnPort = (setting: string, nodeId: number): string =>
  setting.replace(/(?<=^(?:amqp|zookeeper)\.port=)[1-9]\d*$/, (port) =>
    String(Number(port) + nodeId - 1),
  );

export const dataFolder = (
  { dataDir }: Pick<UpOptions, 'dataDir'>,
  { environment }: World,
): string => dataDir ?? environment['ODRADEK_DATA_DIR'] ?? DATA_FOLDER_DEFAULT;

/** The configuration key with the voters, as --set takes it. */
export const votersOf = ({ brokers, host, httpPort }: ClusterLayout): string =>
  VOTERS +
  Array.from(
    { length: brokers },
    (_, index) => `${index + 1}@${peerHost(host)}:${httpPort + index}`,
  ).join(',');

/** Brokers that listen on all interfaces connect to each other over the loopback interface. */
const peerHost = (host: string): string => {
  if (['', '0.0.0.0', '::'].includes(host)) return '127.0.0.1';
  return host.includes(':') ? `[${host}]` : host;
};
