/**
 * A broker's AMQP server connects to the other brokers on behalf of its users, and its room server in its own name.
 * They have no passwords or keys, so they pass on only a name, and have to prove that they are a broker. With TLS, the
 * certificate does that. Without TLS they send a ticket. The other broker redeems the ticket at the sender's registered
 * address, and takes the name from the answer.
 */
import { AMQP_SERVER, type Broker, type ListenerConfig, type Principal } from '@odradek/broker';
import { ENTRANCES } from '@odradek/broker/entrances';
import type { Connection, Dial, Logger } from '@odradek/ports';
import { isTicket, type Tickets } from './tickets.ts';

export const SERVER_HOST = '127.0.0.1';

export interface NamedClient {
  /** Null for the server itself. */
  readonly user: string | null;
  /** The machine of the user, which ACLs and quotas must see in place of the broker's. */
  readonly host: string;
}

export const principalOf = ({ user }: Pick<NamedClient, 'user'>): Principal =>
  user === null ? AMQP_SERVER : { type: 'User', name: user };

export interface PeerClientsOptions {
  readonly broker: Broker;
  readonly tickets: Tickets;
  readonly logger: Logger;
  readonly peerListener: ListenerConfig | undefined;
  /** Returns a function that connects to this path of another broker. */
  readonly dialPeer: (path: string) => Dial;
}

export class PeerClients {
  readonly #options: PeerClientsOptions;

  constructor(options: PeerClientsOptions) {
    this.#options = options;
  }

  /** The result is good for one connection. */
  dialAs(client: NamedClient): Dial {
    const { broker, dialPeer, peerListener, tickets } = this.#options;
    const query = new URLSearchParams({
      host: client.host,
      ...(client.user !== null && { user: client.user }),
      ...(peerListener?.protocol === 'WS' && {
        node: String(broker.nodeId),
        ticket: tickets.issue(client),
      }),
    });
    return dialPeer(`${ENTRANCES.peerClient.paths[0]}?${query}`);
  }

  /** The acceptor has already checked the connection's certificate, if it has one. */
  async accept(connection: Connection, url: string, listenerName: string): Promise<void> {
    const { broker, logger } = this.#options;
    const query = new URLSearchParams(url.slice(url.indexOf('?')));
    try {
      const client =
        connection.peerCertificate !== undefined || (!query.has('ticket') && this.#hasEarlierBroker)
          ? { user: query.get('user'), host: query.get('host') ?? SERVER_HOST }
          : await this.#clientOfTicket(query, listenerName);
      Object.assign(connection, { remoteAddress: `${client.host}:0` });
      broker.acceptAs(principalOf(client), connection, listenerName);
    } catch (error) {
      logger.warn(`connection refused: it is not proven to come from a broker`, {
        remoteAddress: connection.remoteAddress,
        reason: (error as Error).message,
      });
      connection.destroy();
    }
  }

  /** Brokers before version 0.2.0 neither issue tickets nor ask for them. They have no rooms, only AMQP. */
  get #hasEarlierBroker(): boolean {
    const { settings, versionsInCluster } = this.#options.broker;
    return (
      settings.broker['amqp.port'] !== null && versionsInCluster.some((it) => it.startsWith('0.1.'))
    );
  }

  async #clientOfTicket(query: URLSearchParams, listenerName: string): Promise<NamedClient> {
    const { broker, tickets } = this.#options;
    const node = query.get('node');
    const ticket = query.get('ticket');
    if (node === null || !isTicket(ticket)) throw new Error('it has no ticket');
    const address = broker.image.brokers
      .get(Number(node) as Broker['nodeId'])
      ?.listeners.find(({ name }) => name === listenerName);
    if (address === undefined) throw new Error('its ticket names no broker of this cluster');
    return (await tickets.redeemAt(address, ticket)) as NamedClient;
  }
}
