/**
 * Helpers for the tests of links. A link copies topics from one cluster to another. The helpers start brokers and
 * clients, and stop them when the test ends. This file also contains a TCP proxy, with which a test can break a
 * client's connections and redirect the client to another broker.
 */
import { connect as connectSocket, createServer, type Server, type Socket } from 'node:net';
import { connect } from '@odradek/client';
import type { Bus, ClientHost } from '@odradek/client';
import { createLink, describeLinks, promoteLink } from '@odradek/client/links';
import type { LinkInfo, NewLink } from '@odradek/client/links';
import { createClientHost } from '@odradek/node';
import { createTcpDial } from '@odradek/transport/tcp';
import { afterEach } from 'vitest';
import { startInProcess } from '../support/in-process-broker.ts';
import type { InProcessBroker, InProcessOptions } from '../support/in-process-broker.ts';
import { rawBatches } from '../support/raw-batches.ts';
import { until } from '../support/until.ts';

const ends: (() => unknown)[] = [];

/** Ends everything that a test has started, in reverse order. */
export const endAfterEach = (): void =>
  afterEach(async () => {
    for (const end of ends.splice(0).toReversed()) await end();
  });

export const atEnd = (end: () => unknown): void => void ends.push(end);

export async function broker(
  options: InProcessOptions = { memory: true },
): Promise<InProcessBroker> {
  const started = await startInProcess(options);
  atEnd(() => started.dispose());
  return started;
}

export async function busOf(brokers: string, host: ClientHost = createClientHost()): Promise<Bus> {
  const bus = await connect({ host, brokers });
  atEnd(() => bus.close());
  return bus;
}

export const link = (here: Bus, from: string, options: Partial<NewLink> = {}): Promise<void> =>
  createLink(here.cluster, {
    name: 'orders',
    direction: 'from',
    addresses: [from],
    topics: ['orders*'],
    groups: ['*'],
    settings: new Map(),
    ...options,
  });

export const linkIn = async (here: Bus, name = 'orders'): Promise<LinkInfo> =>
  (await describeLinks(here.cluster, [name]))[0]!;

/** Waits until the copy has the same bytes as the topic, and at least one batch. */
export const untilEqual = (there: Bus, here: Bus, topic: string, partition = 0): Promise<void> =>
  until(async () => {
    const [original, copy] = await Promise.all(
      [there, here].map((it) => rawBatches(it.cluster, topic, partition).catch(() => [])),
    );
    return original!.length > 0 && original!.join() === copy!.join();
  });

/** Promotes a link, and waits until the promotion has succeeded or failed. */
export async function promote(here: Bus, isForced = false, name = 'orders'): Promise<LinkInfo> {
  await promoteLink(here.cluster, name, isForced);
  await until(async () => (await linkIn(here, name)).state !== 'finishing');
  return linkIn(here, name);
}

/** A TCP proxy that forwards connections to one broker at a time. Its clients do not notice which broker this is. */
export class MovingProxy {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** Undefined while the clients cannot reach any broker. */
  #port: number | undefined;

  static async to(port: number): Promise<MovingProxy> {
    const proxy = new MovingProxy(port);
    await new Promise<void>((resolve) => void proxy.#server.listen(0, '127.0.0.1', resolve));
    atEnd(() => {
      proxy.moveTo(undefined);
      proxy.#server.close();
    });
    return proxy;
  }

  private constructor(port: number) {
    this.#port = port;
    this.#server = createServer((socket) => {
      this.#track(socket);
      if (this.#port === undefined) return socket.destroy();
      const broker = connectSocket(this.#port, '127.0.0.1');
      this.#track(broker);
      socket.pipe(broker).pipe(socket);
      socket.on('close', () => broker.destroy());
      broker.on('close', () => socket.destroy());
    });
  }

  /** Breaks all connections. Requests in progress get no response. */
  moveTo(port: number | undefined): void {
    this.#port = port;
    for (const socket of this.#sockets) socket.destroy();
  }

  /** A client with this host connects to the proxy instead of the addresses in the metadata. */
  get host(): ClientHost {
    const dial = createTcpDial();
    const { port } = this.#server.address() as { readonly port: number };
    return { ...createClientHost(), dial: () => dial({ host: '127.0.0.1', port }) };
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    // An error is followed by 'close'.
    socket.on('error', () => {});
    socket.on('close', () => this.#sockets.delete(socket));
  }
}
