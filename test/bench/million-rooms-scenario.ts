/**
 * Measures whether a room costs more when there are many. Two brokers run side by side. A Kafka producer gives each of
 * their rooms ten records, one room after the other, so the records of a room are spread over the whole log.
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { connect as connectTcp, createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Cluster, Producer } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import type { RoomClient } from '@odradek/rooms/client';
import { compare, measureInTurns, type Context, type Measurement } from './measurement.ts';
import { residentMiB, type Child } from './processes.ts';
import {
  connectToRooms,
  roomName,
  startRoomBroker,
  TOPIC,
  type RoomsAddresses,
} from './room-app.ts';
import { median, round } from './statistics.ts';

/** BENCH_ROOMS makes a trial shorter. */
const SIZES = [10_000, Number(process.env['BENCH_ROOMS'] ?? 1_000_000)];
const RECORDS_PER_ROOM = 10;
const VALUE_BYTES = 150;
const RECORDS_PER_SEND = 1000;
const SENDS_IN_FLIGHT = 8;
const TURNS_PER_ROUND = 15;
/** The broker is killed after so many further records. That is more than it reads again at a start. */
const RECORDS_BEFORE_KILL = 500_000;
/** A prime, so that no room is joined twice. */
const ROOM_STRIDE = 7919;

/** Some machines drop idle pages within a minute. So the benchmark decides what is in the page cache. */
const PLACES = {
  'the page cache': { joinsPerTurn: 20, dd: ['of=/dev/null', 'bs=1M'] },
  'the disk': { joinsPerTurn: 2, dd: ['iflag=nocache', 'count=0'] },
};
type Place = keyof typeof PLACES;

/** JSON of `VALUE_BYTES`. */
const valueOf = (room: number, turn: number): string =>
  `"${`${room}:${turn}`.padEnd(VALUE_BYTES - 2)}"`;

class Site {
  readonly side: string;
  readonly #context: Context;
  readonly #rooms: number;
  readonly #folder: string;
  #broker!: Child<RoomsAddresses>;
  #joins = 0;

  constructor(context: Context, rooms: number) {
    this.#context = context;
    this.#rooms = rooms;
    this.#folder = join(context.folder, `data-${rooms}`);
    this.side = `${rooms.toLocaleString('en')} rooms`;
  }

  async start(): Promise<void> {
    this.#broker = await startRoomBroker(this.#context, this.#folder);
  }

  /** Reads the log and the index into the page cache, or drops them from it. A merge may remove a file meanwhile. */
  moveFilesTo(place: Place): void {
    const dd = ['dd', 'if={}', 'status=none', ...PLACES[place].dd];
    const files = [this.#folder, '-ignore_readdir_race', '-type', 'f', '-size', '+100k'];
    execFileSync('find', [...files, '-exec', ...dd, ';']);
  }

  async stop(): Promise<void> {
    await this.#broker?.stop();
  }

  memoryMiB(field: 'VmRSS' | 'VmHWM'): number {
    return residentMiB(this.#broker.process.pid!, field)!;
  }

  /** Returns when a page has got the last record. */
  async load(): Promise<void> {
    const startMs = performance.now();
    await this.#produce(this.#rooms * RECORDS_PER_ROOM, (at) => [
      at % this.#rooms,
      Math.floor(at / this.#rooms),
    ]);
    const seconds = (): number => round((performance.now() - startMs) / 1000, 1);
    const written = seconds();
    await this.#withClient((client) => read(client, this.#rooms - 1));
    this.#context.progress(
      `   ${this.side}: written in ${written} s, readable after ${seconds()} s`,
    );
  }

  /** The times in which a connected client joins a room and has its records. */
  joinsMs(place: Place): Promise<number[]> {
    return this.#withClient(async (client) => {
      await read(client, this.#nextRoom());
      const times: number[] = [];
      while (times.length < PLACES[place].joinsPerTurn) {
        if (place === 'the disk') this.moveFilesTo(place);
        const startMs = performance.now();
        await read(client, this.#nextRoom());
        times.push(performance.now() - startMs);
      }
      return times;
    });
  }

  /** All bytes that a new client receives until it has the records of a room, with the HTTP response. */
  async downloadedBytes(): Promise<number> {
    const url = new URL(this.#broker.ready.rooms);
    const target = { host: url.hostname, port: Number(url.port) };
    let bytes = 0;
    const proxy = createServer((page) => {
      const broker = connectTcp(target).on('data', (chunk: Buffer) => (bytes += chunk.length));
      page.on('error', () => broker.destroy()).pipe(broker);
      broker.on('error', () => page.destroy()).pipe(page);
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    url.port = String((proxy.address() as AddressInfo).port);
    const counted = (client: RoomClient): Promise<number> =>
      read(client, this.#nextRoom()).then(() => bytes);
    return this.#withClient(counted, url.href).finally(() => proxy.close());
  }

  /** The time from the start of a new process until a new client has the records of a room. */
  async restartMs(): Promise<number> {
    this.#broker.process.kill('SIGKILL');
    await this.#broker.stop();
    const startMs = performance.now();
    await this.start();
    return this.#withClient(async (client) => {
      await read(client, this.#nextRoom());
      return round(performance.now() - startMs, 1);
    });
  }

  /** Kills the broker while a producer writes to further rooms as fast as it can. */
  async restartUnderLoadMs(): Promise<number> {
    const kill = (): void => void this.#broker.process.kill('SIGKILL');
    await this.#produce(RECORDS_BEFORE_KILL, (at) => [this.#rooms + (at % this.#rooms), 0], kill);
    return this.restartMs();
  }

  /** With `interrupt`, calls it while the last sends are under way, and does not wait for them. */
  async #produce(
    count: number,
    placeOf: (at: number) => readonly [room: number, turn: number],
    interrupt?: () => void,
  ): Promise<void> {
    const [host, port] = this.#broker.ready.kafka.split(':');
    const cluster = new Cluster(createClientHost(), {
      bootstrap: [{ host: host!, port: Number(port) }],
    });
    const producer = new Producer(cluster);
    const sends: Promise<unknown>[] = [];
    try {
      for (let first = 0; first < count; first += RECORDS_PER_SEND) {
        const records = Array.from({ length: RECORDS_PER_SEND }, (_, at) => {
          const [room, turn] = placeOf(first + at);
          return { key: Buffer.from(roomName(room)), value: Buffer.from(valueOf(room, turn)) };
        });
        if (sends.push(producer.send(TOPIC, records)) > SENDS_IN_FLIGHT) await sends.shift();
      }
      if (interrupt === undefined) await Promise.all(sends).then(() => producer.close());
      else interrupt();
    } finally {
      void Promise.allSettled(sends);
      await cluster.close();
    }
  }

  async #withClient<T>(work: (client: RoomClient) => Promise<T>, url?: string): Promise<T> {
    const client = await connectToRooms(url ?? this.#broker.ready.rooms, 'reader');
    try {
      return await work(client);
    } finally {
      await client.close();
    }
  }

  #nextRoom(): number {
    return (++this.#joins * ROOM_STRIDE) % this.#rooms;
  }
}

/** Asks for the last 50 records of a room, and waits for its ten. Throws if it gets others. */
async function read(client: RoomClient, number: number): Promise<void> {
  const room = client.room(roomName(number));
  const signal = AbortSignal.timeout(120_000);
  let turn = 0;
  for await (const { value } of room.follow(TOPIC, { from: { last: 50 }, signal })) {
    if (JSON.stringify(value) !== valueOf(number, turn))
      throw new Error(`record ${turn} of ${room.name} is ${JSON.stringify(value)}`);
    if (++turn === RECORDS_PER_ROOM) break;
  }
  if (turn < RECORDS_PER_ROOM) throw new Error(`only ${turn} records of ${room.name} have arrived`);
  room.leave();
}

/** The sites take short turns, so that a busy moment of the machine hits both. The first round only warms them up. */
async function joins(
  { rounds }: Context,
  sites: readonly Site[],
  place: Place,
): Promise<Measurement[]> {
  const sides = sites.map(({ side }) => ({ side, samples: [] as number[] }));
  for (let number = 0; number <= rounds; number++) {
    for (const site of sites) site.moveFilesTo(place);
    const times = sites.map((): number[] => []);
    for (let turn = 0; turn < TURNS_PER_ROUND; turn++)
      for (const [at, site] of sites.entries()) times[at]!.push(...(await site.joinsMs(place)));
    if (number > 0)
      for (const [at, { samples }] of sides.entries()) samples.push(median(times[at]!));
  }
  return compare(`many rooms: join and read the last 50 records from ${place}`, 'ms', sides);
}

export async function millionRooms(shared: Context): Promise<Measurement[]> {
  const context: Context = { ...shared, serverCore: 'any' };
  const sites = SIZES.map((rooms) => new Site(context, rooms));
  const sidesOf = (measure: (site: Site) => Promise<number>) =>
    sites.map((site) => ({ side: site.side, measure: () => measure(site) }));
  const inTurns = (figure: string, unit: string, measure: (site: Site) => Promise<number>) =>
    measureInTurns(context, `many rooms: ${figure}`, unit, sidesOf(measure));
  const memory = (figure: string, field: 'VmRSS' | 'VmHWM'): Measurement[] =>
    compare(
      `many rooms: ${figure}`,
      'MiB',
      sites.map((site) => ({ side: site.side, samples: [site.memoryMiB(field)] })),
    );
  try {
    for (const site of sites) {
      await site.start();
      await site.load();
    }
    return [
      ...(await joins(context, sites, 'the page cache')),
      ...memory('memory after the load and the joins', 'VmRSS'),
      ...memory('highest memory', 'VmHWM'),
      ...(await measureInTurns(context, 'many rooms: download of a page', 'bytes', [
        { side: 'the values of its records', measure: async () => RECORDS_PER_ROOM * VALUE_BYTES },
        ...sidesOf((site) => site.downloadedBytes()),
      ])),
      ...(await joins(context, sites, 'the disk')),
      ...(await inTurns('start after kill -9', 'ms', (site) => site.restartMs())),
      ...(await inTurns('start after kill -9 under load', 'ms', (site) =>
        site.restartUnderLoadMs(),
      )),
    ];
  } finally {
    for (const site of sites) await site.stop();
  }
}
