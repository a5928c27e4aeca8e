/**
 * A broker's AMQP server connects to the other brokers on behalf of its users, and its room server in its own name.
 * They have no passwords or keys, so they pass on only a name, and have to prove that they are a broker. With TLS, the
 * certificate does that. Without TLS they send a ticket. The other broker redeems the ticket at the sender's registered
 * address, and takes the name from the answer.
 */
import { get, type IncomingMessage } from 'node:http';
import { text as readText } from 'node:stream/consumers';
import { AMQP_SERVER, type Broker, type ListenerConfig, type Principal } from '@odradek/broker';
import { ENTRANCES } from '@odradek/broker/entrances';
import type { Clock, Connection, Dial, Logger, Random } from '@odradek/ports';
import { text, type HttpReply, type HttpRequest } from '../http.ts';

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
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly peerListener: ListenerConfig | undefined;
  /** Returns a function that connects to this path of another broker. */
  readonly dialPeer: (path: string) => Dial;
}

const TICKET_BYTES = 16;
const TICKET_MS = 30_000;
const REDEEM_TIMEOUT_MS = 10_000;
/** Tickets that are issued, and tickets that are being redeemed. */
const TICKETS_MAX = 1_000;
const ANSWER_BYTES_MAX = 64 * 1024;

export class PeerClients {
  readonly #options: PeerClientsOptions;
  /** In the order in which they were issued. */
  readonly #issued = new Map<string, { readonly client: NamedClient; readonly endMs: number }>();
  #redeeming = 0;

  constructor(options: PeerClientsOptions) {
    this.#options = options;
  }

  /** The result is good for one connection. */
  dialAs(client: NamedClient): Dial {
    const { broker, dialPeer, peerListener } = this.#options;
    const query = new URLSearchParams({
      host: client.host,
      ...(client.user !== null && { user: client.user }),
      ...(peerListener?.protocol === 'WS' && {
        node: String(broker.nodeId),
        ticket: this.#issue(client),
      }),
    });
    return dialPeer(`${ENTRANCES.peerClient.paths[0]}?${query}`);
  }

  redeem({ query }: HttpRequest): HttpReply {
    const ticket = query.get('ticket') ?? '';
    const issued = this.#issued.get(ticket);
    this.#issued.delete(ticket);
    return issued === undefined || issued.endMs < this.#options.clock.monotonicMs()
      ? text(404, 'this broker has not issued the ticket')
      : { status: 200, contentType: 'application/json', body: JSON.stringify(issued.client) };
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

  #issue(client: NamedClient): string {
    const { clock, random } = this.#options;
    const nowMs = clock.monotonicMs();
    for (const [old, { endMs }] of this.#issued) {
      if (endMs >= nowMs && this.#issued.size < TICKETS_MAX) break;
      this.#issued.delete(old);
    }
    const ticket = Buffer.from(random.bytes(TICKET_BYTES)).toString('hex');
    this.#issued.set(ticket, { client, endMs: nowMs + TICKET_MS });
    return ticket;
  }

  async #clientOfTicket(query: URLSearchParams, listenerName: string): Promise<NamedClient> {
    const { broker } = this.#options;
    const [node, ticket] = [query.get('node'), query.get('ticket') ?? ''];
    if (node === null || !/^[\da-f]{32}$/.test(ticket)) throw new Error('it has no ticket');
    const address = broker.image.brokers
      .get(Number(node) as Broker['nodeId'])
      ?.listeners.find(({ name }) => name === listenerName);
    if (address === undefined) throw new Error('its ticket names no broker of this cluster');
    if (this.#redeeming >= TICKETS_MAX) throw new Error('too many tickets are being checked');
    this.#redeeming += 1;
    return new Promise<NamedClient>((resolve, reject) => {
      const path = `${ENTRANCES.peerTicket.paths[0]}?ticket=${ticket}`;
      const signal = AbortSignal.timeout(REDEEM_TIMEOUT_MS);
      get({ host: address.host, port: address.port, path, signal, agent: false }, (response) =>
        readAnswer(response)
          .then((body) => {
            if (response.statusCode !== 200) throw new Error(`broker ${node} answers: ${body}`);
            return JSON.parse(body) as NamedClient;
          })
          .then(resolve, reject),
      ).on('error', reject);
    }).finally(() => (this.#redeeming -= 1));
  }
}

/** Node reads no more of a body than its Content-Length says. */
async function readAnswer(response: IncomingMessage): Promise<string> {
  if (Number(response.headers['content-length']) <= ANSWER_BYTES_MAX) return readText(response);
  response.destroy();
  throw new Error(`the answer to its ticket has no length, or over ${ANSWER_BYTES_MAX} bytes`);
}
