/**
 * Connects the brokers of a cluster that runs in a web page. Each broker has its own worker, which runs this module. To
 * open a connection, a broker creates a pair of MessagePorts, keeps one, and asks the page to deliver the other to the
 * target broker.
 */
import { TransportError, type Clock, type Connection, type Dial } from '@odradek/ports';
import { connectPort, type MessagePortLike } from '@odradek/transport/message-port';
import { OpenConnections } from '../worker/open-connections.ts';

/**
 * Implemented by the page: passes the port to the member at this address. Resolves with false if that member is down or
 * disconnected.
 */
export type DeliverPort = (address: string, port: MessagePort) => Promise<boolean>;

export class PeerPorts {
  readonly #clock: Clock;
  readonly #deliverPort: DeliverPort;
  readonly #open = new OpenConnections<string>();

  constructor(clock: Clock, deliverPort: DeliverPort) {
    this.#clock = clock;
    this.#deliverPort = deliverPort;
  }

  readonly dial: Dial = async ({ host, port }) => {
    const address = `${host}:${port}`;
    const { port1, port2 } = new MessageChannel();
    // Registered before the page is asked, so that a later report about the end of the member also closes this port.
    const connection = this.connect(port1, address);
    if (await this.#deliverPort(address, port2)) return connection;
    connection.destroy();
    throw new TransportError(`The cluster member at ${address} is down.`);
  };

  connect(port: MessagePort, address: string): Connection {
    const own = { clock: this.#clock, remoteAddress: address };
    return this.#open.add(connectPort(port as unknown as MessagePortLike, own), address);
  }

  /**
   * Closes the connections to the broker at this address, which has stopped. A MessagePort does not report this, so the
   * page tells the remaining brokers whenever a broker stops.
   */
  ended(address: string): void {
    this.#open.end((other) => other === address);
  }
}
