/** A TCP proxy that ends its connections and refuses new ones while it is off, as a lost network does. */
import { connect, createServer, type Server, type Socket } from 'node:net';
import { listening } from '../rooms/hosting/team-site.ts';

export class Switch implements AsyncDisposable {
  port = 0;
  /** All that the server has sent, one character for each byte. */
  received = '';
  readonly #sockets = new Set<Socket>();
  readonly #server: Server;
  #isOn = true;

  static async to(port: number): Promise<Switch> {
    const made = new Switch(port);
    made.port = Number((await listening(made.#server)).split(':')[1]);
    return made;
  }

  private constructor(port: number) {
    this.#server = createServer((from) => {
      if (!this.#isOn) return void from.destroy();
      const to = connect(port, '127.0.0.1');
      to.on('data', (bytes: Buffer) => (this.received += bytes.toString('latin1')));
      for (const [one, other] of [
        [from, to],
        [to, from],
      ] as const) {
        this.#sockets.add(one);
        one.on('error', () => other.destroy()).pipe(other);
      }
    });
  }

  turnOff(): void {
    this.#isOn = false;
    for (const socket of this.#sockets) socket.destroy();
  }

  turnOn(): void {
    this.#isOn = true;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.turnOff();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}
