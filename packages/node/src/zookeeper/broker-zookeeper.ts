/**
 * Runs a ZooKeeper-compatible server inside a broker. start-broker.ts loads this module only if `zookeeper.port` is
 * set.
 */
import { createHash } from 'node:crypto';
import { canonicalHost, Operation, ResourceType } from '@odradek/broker';
import type { Broker, ListenerConfig, ParsedBrokerConfig } from '@odradek/broker';
import type { Entrance } from '@odradek/broker/entrances';
import type { Connection, Endpoint, Listener, Logger } from '@odradek/ports';
import { ZooKeeperServer, type MemberAddresses, type ZooKeeperSettings } from '@odradek/zookeeper';
import { heapBytes } from '../heap-size.ts';
import type { OpenListener } from '../broker-listeners.ts';
import { listenPort } from '../entrances/listen-port.ts';
import type { ListenerCertificates } from '../tls/listener-certificates.ts';
import { withinHeap } from './heap-limits.ts';
import { entranceOf, settingsOf } from './settings.ts';

export interface BrokerZooKeeperOptions {
  readonly parsed: ParsedBrokerConfig;
  readonly entrances: readonly Entrance[];
  readonly broker: Broker;
  readonly logger: Logger;
  readonly certificates: ListenerCertificates | undefined;
  /** Undefined for a standalone broker. */
  readonly peerListener: ListenerConfig | undefined;
}

export class BrokerZooKeeper {
  readonly #options: BrokerZooKeeperOptions;
  readonly #logger: Logger;
  readonly #entrance: Entrance;
  readonly #settings: ZooKeeperSettings;
  #server: ZooKeeperServer | undefined;
  #listener: Listener | undefined;
  /** Why the cluster cannot serve ZooKeeper's clients now. */
  #whyOff: () => string | undefined = () => undefined;

  /** @throws BrokerConfigError if the configuration does not allow a ZooKeeper server */
  constructor(options: BrokerZooKeeperOptions) {
    this.#options = options;
    this.#logger = options.logger.child({ protocol: 'zookeeper' });
    this.#entrance = entranceOf(options.parsed, options.entrances);
    const { settings, warning } = withinHeap(settingsOf(options.parsed.config), heapBytes());
    this.#settings = settings;
    if (warning !== undefined) this.#logger.warn(warning);
  }

  get address(): Endpoint | undefined {
    return this.#listener?.address;
  }

  /**
   * Opens the port, and serves clients as soon as the broker has the metadata. This broker may already lead the metadata
   * quorum then. Sessions would expire if their clients had to wait until all partitions are open.
   */
  async open(listeners: readonly OpenListener[]): Promise<{ readonly serving: Promise<void> }> {
    const { parsed, certificates, peerListener } = this.#options;
    const { name } = this.#entrance.listener;
    this.#listener = await listenPort(this.#entrance, {
      certificates,
      logger: this.#logger,
      maxConnections: parsed.config['max.connections'],
      portOption: '--set zookeeper.port=',
      onConnection: (connection) => this.#accept(connection),
    });
    const advertised = (wanted: string): Endpoint =>
      listeners.find((it) => it.config.name === wanted)!.advertised;
    const serving = this.#attach(
      peerListener && {
        peer: format(advertised(peerListener.name)),
        client: format({ host: advertised(name).host, port: this.#listener.address.port }),
      },
    );
    // If the broker fails to start, the caller reports the broker's own error.
    serving.catch(() => {});
    return { serving };
  }

  async close(): Promise<void> {
    this.#server?.close();
    await this.#listener?.close();
  }

  #attach(addresses: MemberAddresses | undefined): Promise<void> {
    return this.#options.broker.attachEarly(
      ({ nodeId, quorum, access, image, features, zookeeper, clock, random }) => {
        this.#whyOff = () => features.whyOff('odradek.tree.version');
        const server = new ZooKeeperServer({
          nodeId,
          quorum,
          clock,
          random,
          addresses,
          logger: this.#logger,
          settings: this.#settings,
          askLeader: (request) => zookeeper.askLeader(request),
          mayAccess: ({ user, host }, kind, path) =>
            access.mayDo(
              { principal: { type: 'User', name: user }, clientHost: host },
              kind === 'read' ? Operation.READ : Operation.WRITE,
              { type: ResourceType.TOPIC, name: path },
            ),
          isMember: (id) =>
            image.brokers.has(id as typeof nodeId) || quorum.voterSet.some((it) => it.id === id),
          digest: (bytes) => createHash('sha1').update(bytes).digest('base64'),
        });
        this.#server = server;
        zookeeper.server = server;
        return { stop: () => server.close() };
      },
    );
  }

  #accept(connection: Connection): void {
    const { broker } = this.#options;
    const { remoteAddress } = connection;
    const reason = this.#whyOff();
    if (reason !== undefined) {
      this.#logger.warn(`connection refused: ${reason}`, { remoteAddress });
      return connection.destroy();
    }
    const principal = broker.authenticationOf(connection, this.#entrance.listener.name)?.principal;
    if (this.#server !== undefined && principal !== undefined) {
      const host = canonicalHost(remoteAddress.replace(/:\d+$/, ''));
      return this.#server.accept(connection, { user: principal.name, host });
    }
    if (this.#server !== undefined)
      this.#logger.warn(
        'connection refused: ssl.principal.mapping.rules gives no user for the certificate',
        { remoteAddress },
      );
    connection.destroy();
  }
}

const format = ({ host, port }: Endpoint): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;
