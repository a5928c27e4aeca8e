/** The server of a device, the network between them, and the visit that leaves stored answers and unsent calls. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import type { EmbeddedBroker } from '../../../packages/node/src/entries/broker.ts';
import type * as Product from '../../../packages/rooms/src/entry.ts';
import { until } from '../../support/until.ts';
import { declare, type Device } from './device.ts';

export const CUT_ROWS = 400;
const ROW_BYTES = 2_000;
const EXTENSIONS = /^sec-websocket-extensions:.*\r\n/im;

export function appOf(product: typeof Product, denied: ReadonlySet<string> = new Set()) {
  const { cards, notes, vote } = declare(product);
  const app = product.defineApp({
    topics: { cards, notes },
    origins: ['http://127.0.0.1:*'],
    authenticate: () => ({ id: 'ann' }),
    rooms: { ':name': { read: (_, { name }) => !denied.has(name), mutations: [vote] } },
  });

  /** The first letter of a key is the card's list. Its text names it, so that a `Line` can tell which cards it carries. */
  async function put(broker: EmbeddedBroker, room: string, keys: readonly string[]): Promise<void> {
    const publish = (key: string): Promise<unknown> => {
      const value = { list: key[0], votes: 0, text: `<<${room}/${key}>>`.padEnd(ROW_BYTES, '.') };
      return broker.room(room).publish(key[0] === 'n' ? notes : cards, { key, value });
    };
    await Promise.all(keys.map(publish));
  }

  return {
    app,
    cards,
    fillShop: (broker: EmbeddedBroker, shop: string) =>
      put(broker, shop, ['a0', 'a1', 'a2', 'a3', 'b0', 'b1', 'n0', 'n1']),
    async fillOthers(broker: EmbeddedBroker): Promise<void> {
      await put(broker, 'whole', ['a0', 'b0']);
      const keys = Array.from({ length: CUT_ROWS }, (_, at) => `a${at}`);
      await put(broker, 'cut', keys);
    },
  };
}

/** A proxy on loopback in front of a server. */
export class Line implements Disposable {
  /** After so many bytes since the last `setOnline`, the device hears no more. */
  bytesMax = Infinity;
  readonly #server = createServer((socket) => this.#carry(socket));
  readonly #sockets = new Set<Socket>();
  readonly #port: number;
  #received = '';
  #isOnline = true;

  static async to(port: number): Promise<Line> {
    const line = new Line(port);
    await once(line.#server.listen(0, '127.0.0.1'), 'listening');
    return line;
  }

  private constructor(port: number) {
    this.#port = port;
  }

  get url(): string {
    return `ws://127.0.0.1:${(this.#server.address() as AddressInfo).port}/bus`;
  }

  /** The cards that the server has sent since the last `setOnline`, each once, as "ROOM/KEY". */
  get sentCards(): string[] {
    return [...new Set(Array.from(this.#received.matchAll(/<<([\w/-]+)>>/g), (it) => it[1]!))];
  }

  get isCut(): boolean {
    return this.#received.length >= this.bytesMax;
  }

  setOnline(isOnline: boolean): void {
    this.#isOnline = isOnline;
    this.#received = '';
    this.bytesMax = Infinity;
    // What is on its way still arrives.
    if (!isOnline) for (const socket of this.#sockets) socket.destroySoon();
  }

  [Symbol.dispose](): void {
    this.setOnline(false);
    this.#server.close();
  }

  #carry(device: Socket): void {
    if (!this.#isOnline) return void device.destroy();
    const server = connect({ port: this.#port, host: '127.0.0.1', noDelay: true });
    this.#sockets.add(device.setNoDelay());
    // Compression would hide the cards, and leave nothing to cut.
    device.on('data', (chunk: Buffer) =>
      server.write(chunk.toString('latin1').replace(EXTENSIONS, ''), 'latin1'),
    );
    server.on('data', (chunk: Buffer) => {
      if (!device.writable) return;
      const part = chunk.subarray(0, Math.max(0, this.bytesMax - this.#received.length));
      this.#received += part.toString('latin1');
      device.write(part);
    });
    for (const socket of [device, server])
      socket.on('error', () => {}).on('close', () => (device.destroy(), server.destroy()));
  }
}

/** Leaves the device open and offline, with four answers, half of a load, and two unsent votes for `a0`. */
export async function visit(device: Device, line: Line, shop: string): Promise<void> {
  await device.open(line.url, shop);
  await device.watch(['window', 'count', 'table', 'plain']);
  await until(async () => !JSON.stringify(await device.shown()).includes('?'));
  line.setOnline(true);
  line.bytesMax = (CUT_ROWS * ROW_BYTES) / 2;
  await device.watch(['cut']);
  await until(() => line.isCut);
  line.setOnline(false);
  await until(async () => (await device.connection()) === 'offline');
  await until(async () => (await device.loadedOfCut()) > CUT_ROWS / 4);
  await device.vote('a0');
  await device.vote('a0');
}
