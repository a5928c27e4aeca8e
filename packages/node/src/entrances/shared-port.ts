/**
 * Workers of `node:cluster` share the port of their HTTP server. If each had a broker with data of its own, every page
 * would see only the rooms of the worker that it happens to reach. So only one of them may serve a path of that port.
 * The claim is a local socket, which the system frees when its process ends.
 */
import cluster from 'node:cluster';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterHandover, type Handover } from '../handover.ts';
import { BrokerConfigError } from '../running-broker.ts';

export class SharedPortClaim {
  /** False while another worker may serve the same address. */
  isHeld = !cluster.isWorker;
  readonly #server: Server;
  readonly #path: string;
  readonly #handover: Handover;
  #socket: Server | undefined;
  #isReleased = false;

  /** If the claim fails, `server` emits the error, as it does for a port that is in use. */
  constructor(server: Server, path: string, handover: Handover) {
    this.#server = server;
    this.#path = path;
    this.#handover = handover;
    if (this.isHeld) return;
    this.#claim().then(
      () => (this.isHeld = true),
      (error: unknown) => process.nextTick(() => this.#isReleased || server.emit('error', error)),
    );
  }

  release(): void {
    this.#isReleased = true;
    this.#socket?.close();
  }

  async #claim(): Promise<void> {
    const server = this.#server;
    if (!server.listening) await new Promise((resolve) => server.once('listening', resolve));
    const address = server.address();
    const place = typeof address === 'string' ? address : `${address?.address}:${address?.port}`;
    const name = socketNameOf(`${process.ppid} ${place} ${this.#path}`);
    const obstacle = `${this.#path} at ${place} is served from other data by another worker`;
    this.#socket = await afterHandover(
      this.#handover,
      async () => (this.#isReleased ? createServer() : ((await listenAlone(name)) ?? obstacle)),
      (message) => new BrokerConfigError(message),
    );
    if (this.#isReleased) this.#socket.close();
  }
}

function socketNameOf(key: string): string {
  const name = `odradek-${createHash('sha256').update(key).digest('hex').slice(0, 20)}`;
  if (process.platform === 'linux') return `\0${name}`;
  return process.platform === 'win32' ? `\\\\?\\pipe\\${name}` : join(tmpdir(), name);
}

/** Resolves with undefined if the name is taken. */
async function listenAlone(path: string): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy()).unref();
  try {
    await once(server.listen({ path, exclusive: true }), 'listening');
    return server;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
    if (path.startsWith(tmpdir())) await removeIfDead(path);
    return undefined;
  }
}

/** The file of a socket outlives a process that was killed. */
async function removeIfDead(path: string): Promise<void> {
  const socket = connect(path);
  await once(socket, 'connect').then(
    () => socket.destroy(),
    ({ code }: NodeJS.ErrnoException) =>
      code === 'ECONNREFUSED' ? rm(path, { force: true }) : undefined,
  );
}
