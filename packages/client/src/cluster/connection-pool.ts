/**
 * The client's pool of broker connections, which are opened on demand. After a failed attempt to connect, the pool
 * backs off before it tries the same address again. The backoff grows with each further failure (KIP-580).
 */
import type { Endpoint } from '@odradek/ports';
import type { BrokerConnection, ConnectionOptions } from './broker-connection.ts';
import { clusterMachine } from './cluster.machine.ts';
import type { ClusterContext, ClusterEvent, ClusterState } from './cluster.machine.ts';
import { ClientClosed, formatEndpoint } from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';
import { Lifecycle } from '../machines/lifecycle.ts';
import { backoffMs, pause } from '../errors/retry.ts';
import type { RetryPolicy } from '../errors/retry.ts';

export type ClusterStatus = Lifecycle<ClusterState, ClusterEvent, never, never, ClusterContext>;

/** Kafka's `reconnect.backoff.ms` and `reconnect.backoff.max.ms`. */
const RECONNECT: RetryPolicy = { timeoutMs: 0, backoffMs: 50, backoffMaxMs: 1000 };

interface Penalty {
  readonly failures: number;
  readonly untilMs: number;
}

interface Link {
  readonly opening: Promise<BrokerConnection>;
  /** Undefined until the connection is open. */
  connection: BrokerConnection | undefined;
}

export class ConnectionPool {
  readonly status: ClusterStatus;
  isClosed = false;
  readonly #host: ClientHost;
  readonly #connect: typeof BrokerConnection.open;
  readonly #options: ConnectionOptions;
  /** By connection name and "host:port". All callers that ask while a connection opens share its promise. */
  readonly #links = new Map<string, Link>();
  readonly #penalties = new Map<string, Penalty>();
  #openConnections = 0;

  constructor(host: ClientHost, connect: typeof BrokerConnection.open, options: ConnectionOptions) {
    this.#host = host;
    this.#connect = connect;
    this.#options = options;
    this.status = new Lifecycle(clusterMachine, { lastError: undefined }, {});
  }

  /** The connection of this name, if it is open. */
  find(endpoint: Endpoint, name: string): BrokerConnection | undefined {
    const connection = this.#links.get(`${name} ${formatEndpoint(endpoint)}`)?.connection;
    return connection?.isOpen === true ? connection : undefined;
  }

  open(endpoint: Endpoint, name: string): Promise<BrokerConnection> {
    if (this.isClosed) return Promise.reject(new ClientClosed('the client is closed'));
    const key = `${name} ${formatEndpoint(endpoint)}`;
    const known = this.#links.get(key);
    if (known !== undefined && known.connection?.isOpen !== false) return known.opening;
    const link: Link = { opening: this.#dial(endpoint), connection: undefined };
    this.#links.set(key, link);
    const forget = (): void => {
      if (this.#links.get(key) === link) this.#links.delete(key);
    };
    link.opening.then((connection) => {
      link.connection = connection;
      connection.onLost(forget);
      // The pool, or the connections of this name, were closed in the meantime.
      if (this.isClosed || this.#links.get(key) !== link) connection.close();
    }, forget);
    return link.opening;
  }

  /**
   * Returns each address once. Addresses that failed lately come last. Among the others, `doubted` ("host:port") comes
   * last.
   */
  inOrder(endpoints: readonly Endpoint[], doubted: string | undefined): readonly Endpoint[] {
    const byAddress = new Map(endpoints.map((each) => [formatEndpoint(each), each]));
    const untilMs = (address: string): number => this.#penalties.get(address)?.untilMs ?? 0;
    return [...byAddress]
      .sort(([a], [b]) => untilMs(a) - untilMs(b) || +(a === doubted) - +(b === doubted))
      .map(([, endpoint]) => endpoint);
  }

  /** Closes the connections of this name to all brokers. */
  closeNamed(name: string): void {
    for (const [key, link] of this.#links) {
      if (!key.startsWith(`${name} `)) continue;
      this.#links.delete(key);
      closeLink(link);
    }
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    const links = [...this.#links.values()];
    this.#links.clear();
    for (const link of links) closeLink(link);
    this.status.send('client.closed');
  }

  async #dial(endpoint: Endpoint): Promise<BrokerConnection> {
    const address = formatEndpoint(endpoint);
    const { clock } = this.#host;
    const waitMs = (this.#penalties.get(address)?.untilMs ?? 0) - clock.monotonicMs();
    this.status.send('connection.attempted');
    if (waitMs > 0) await pause(this.#host, waitMs);
    if (this.isClosed) throw new ClientClosed('the client is closed');
    try {
      const connection = await this.#connect(this.#host, endpoint, this.#options);
      this.#penalties.delete(address);
      this.#openConnections += 1;
      this.status.send('connection.opened', { lastError: undefined });
      connection.onLost(({ message }) => {
        this.#openConnections -= 1;
        if (this.#openConnections === 0)
          this.status.send('connections.lost', { lastError: message });
      });
      return connection;
    } catch (error) {
      const failures = (this.#penalties.get(address)?.failures ?? 0) + 1;
      const untilMs = clock.monotonicMs() + backoffMs(this.#host, RECONNECT, failures - 1);
      this.#penalties.set(address, { failures, untilMs });
      throw error;
    }
  }
}

function closeLink({ opening, connection }: Link): void {
  if (connection !== undefined) connection.close();
  else
    opening.then(
      (opened) => opened.close(),
      () => {},
    );
}
