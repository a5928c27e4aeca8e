/**
 * A TCP proxy that simulates a network failure. After `cut`, it forwards nothing, but keeps its connections open and
 * still accepts new ones. After `heal`, it forwards everything that it held back. `limit` makes it a slow link.
 */
import { connect, createServer, type Server, type Socket } from 'node:net';
import type { Endpoint } from '@odradek/ports';

const PACKET_BYTES = 1_500;

export class CuttingProxy implements AsyncDisposable {
  readonly #target: Endpoint;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** Sockets that were accepted while the proxy was cut. */
  readonly #waiting = new Set<Socket>();
  #isCut = false;
  #bytesPerSecond = Infinity;
  /** When the bytes that wait on a slow link will have passed, for each direction. */
  readonly #freeAtMs = { up: 0, down: 0 };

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

  /** All connections share this rate, in each direction. */
  limit(bytesPerSecond: number): void {
    this.#bytesPerSecond = bytesPerSecond;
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
    this.#carry(from, to, 'up');
    this.#carry(to, from, 'down');
    from.resume();
    // The proxy may have been cut while this connection was being opened.
    if (this.#isCut) for (const socket of [from, to]) socket.pause();
  }

  #carry(from: Socket, to: Socket, direction: 'up' | 'down'): void {
    let slow: Promise<void> | undefined;
    const write = (bytes: Buffer): void => void (to.destroyed || to.write(bytes));
    from.on('data', (chunk: Buffer) => {
      if (slow === undefined && this.#bytesPerSecond === Infinity) return write(chunk);
      slow = (slow ?? Promise.resolve()).then(async () => {
        for (let at = 0; at < chunk.length && !to.destroyed; at += PACKET_BYTES) {
          const packet = chunk.subarray(at, at + PACKET_BYTES);
          await this.#untilPassed(packet.length, direction);
          write(packet);
        }
      });
    });
    from.on('close', () => to.destroy());
  }

  async #untilPassed(bytes: number, direction: 'up' | 'down'): Promise<void> {
    if (this.#bytesPerSecond === Infinity) return;
    const nowMs = performance.now();
    const atMs = Math.max(nowMs, this.#freeAtMs[direction]) + (bytes / this.#bytesPerSecond) * 1000;
    this.#freeAtMs[direction] = atMs;
    await new Promise((resolve) => setTimeout(resolve, atMs - nowMs));
  }
}
