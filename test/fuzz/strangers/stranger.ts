/** A client that sends raw bytes to a broker of the test. */
import { connect, type Socket } from 'node:net';
import { composite } from '../../../packages/amqp/src/v1/frames.ts';
import * as v091 from '../inputs/amqp-091.ts';
import * as v1 from '../inputs/amqp-1.ts';
import * as zookeeper from '../inputs/zookeeper.ts';

export interface Ports {
  readonly kafka: number;
  readonly sasl: number;
  readonly amqp: number;
  readonly zookeeper: number;
}

/** Sends its input, and asserts how the broker has refused it. */
export type Scenario = (ports: Ports) => Promise<void>;

const KEPT_CHARACTERS = 256 * 1024;

export class Stranger implements Disposable {
  readonly closed: Promise<void>;
  readonly #socket: Socket;
  /** The latest bytes from the broker. */
  #received = '';
  #onChange: () => void = () => {};

  /** Has a session on channel 0. */
  static ofAmqp1({ amqp }: Ports): Stranger {
    return new Stranger(amqp).send(v1.OPENING, v1.frame(v1.BEGIN));
  }

  /** Has channel 1. */
  static async ofAmqp091({ amqp }: Ports): Promise<Stranger> {
    const stranger = new Stranger(amqp).send(v091.OPENING);
    await stranger.receives(v091.method('connection.open-ok'));
    return stranger.send(v091.method('channel.open'));
  }

  static ofZooKeeper(ports: Ports): Stranger {
    return new Stranger(ports.zookeeper).send(zookeeper.OPENING);
  }

  constructor(port: number) {
    this.#socket = connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => {});
    this.#socket.on('data', (chunk) => {
      this.#received = this.#received.slice(-KEPT_CHARACTERS) + chunk.toString('latin1');
      this.#onChange();
    });
    this.closed = new Promise((resolve) => this.#socket.once('close', () => resolve()));
  }

  send(...chunks: readonly Uint8Array[]): this {
    for (const chunk of chunks) this.#socket.write(chunk);
    return this;
  }

  /** Rejects if the connection closes before the broker has sent this. */
  receives(wanted: string | Uint8Array): Promise<void> {
    const text = typeof wanted === 'string' ? wanted : Buffer.from(wanted).toString('latin1');
    return new Promise((resolve, reject) => {
      this.#onChange = () => void (this.#received.includes(text) && resolve());
      this.#onChange();
      void this.closed.then(() =>
        reject(
          new Error(
            `closed without ${JSON.stringify(text)}: ${JSON.stringify(this.#received.slice(-300))}`,
          ),
        ),
      );
    });
  }

  /** Closes a connection of AMQP 1.0. The broker confirms that after it has handled all earlier frames. */
  closeAmqp1(): Promise<void> {
    return this.send(v1.frame(composite('close'))).closed;
  }

  /** Sends nothing more, and waits until the broker has closed its side. */
  end(): Promise<void> {
    this.#socket.end();
    return this.closed;
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }
}
