/**
 * A TCP proxy that simulates a network failure. After `cut`, it forwards nothing, but keeps its connections open and
 * still accepts new ones. After `heal`, it forwards everything that it held back.
 */
import { connect, createServer, type Server, type Socket } from 'node:net';
import type { Endpoint } from '@odradek/ports';

export class CuttingProxy implements AsyncDisposable {
  readonly #target: Endpoint;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** Sockets that were accepted while the proxy was cut. */
  readonly #waiting = new Set<Socket>();
  #isCut = false;

  static async to(target: Endpoint): Promise<CuttingProxy> {
    const proxy = new CuttingProxy(target);
    await new Promise<void>((resolve, reject) => {
      proxy.#server.on('error', reject);
      proxy.#server.listen(0, '127.0.0.1', resolve);
    });
    return proxy;
  }

  private constructor(target: Endpoint) {
    this.#target = target;
    this.#server = createServer((socket) => {
      this.#track(socket);
      if (this.#isCut) this.#waiting.add(socket.pause());
      else this.#forward(socket);
    });
  }

  get port(): number {
    return (this.#server.address() as { readonly port: number }).port;
  }

  cut(): void {
    this.#isCut = true;
    for (const socket of this.#sockets) socket.pause();
  }

  heal(): void {
    this.#isCut = false;
    for (const socket of this.#waiting) this.#forward(socket);
    this.#waiting.clear();
    for (const socket of this.#sockets) socket.resume();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    // An error is followed by 'close', which is handled below.
    socket.on('error', () => {});
    socket.on('close', () => {
      this.#sockets.delete(socket);
      this.#waiting.delete(socket);
    });
  }

  #forward(from: Socket): void {
    const to = connect(this.#target);
    this.#track(to);
    for (const [one, other] of [
      [from, to],
      [to, from],
    ] as const) {
      one.on('data', (chunk) => {
        if (!other.destroyed) other.write(chunk);
      });
      one.on('close', () => other.destroy());
    }
    from.resume();
    // The proxy may have been cut while this connection was being opened.
    if (this.#isCut) for (const socket of [from, to]) socket.pause();
  }
}
