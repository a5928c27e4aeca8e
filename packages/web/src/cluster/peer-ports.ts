/**
 * Connects the brokers of a cluster that runs in a web page. Each broker has its own worker, and this module runs in
 * each of these workers. Each connection between two brokers is a pair of MessagePorts. The broker that opens the
 * connection creates both ports and keeps one. The page passes the second port to the other broker. A MessagePort does
 * not report that the broker at the other end has stopped. So the page tells the remaining brokers when a broker stops.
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

  /** Closes the connections to the member at this address, which has ended. */
  ended(address: string): void {
    this.#open.end((other) => other === address);
  }
}
