/**
 * Sends the same random operations to RabbitMQ and to Odradek, and compares what the clients see after each. The consumers
 * of a queue have different priorities, because neither server promises whose turn it is otherwise.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { seededRandom } from '@odradek/ports/testing';
import * as amqplib from 'amqplib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Context } from '../bench/measurement.ts';
import { startRabbitMq, type RabbitMq } from '../bench/rabbitmq.ts';
import { campaign } from '../support/campaign.ts';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';
import { AMQP_CONFIG, useBroker } from './setup.ts';

const { seeds, rounds: OPERATIONS, report } = campaign('rabbitmq', 300);
const CLIENTS = 3;
const KEYS = ['a', 'b', 'a.b'];
const EXCHANGES = ['direct', 'fanout', 'topic'];
/** The first queue gets the dead letters of the others. */
const QUEUES: readonly Readonly<Record<string, unknown>>[] = [
  {},
  {},
  { 'x-max-priority': 3 },
  { 'x-max-length': 4 },
];

type Pick = <T>(items: readonly T[]) => T;

interface Held {
  readonly message: amqplib.Message;
  readonly queue: number;
  isOfDeletedQueue: boolean;
}

interface Client {
  readonly connection: amqplib.ChannelModel;
  readonly channel: amqplib.ConfirmChannel;
  /** By queue. */
  readonly tags: Map<number, string>;
  readonly unacknowledged: Map<string, Held>;
}

/** The clients of one of the two systems. */
class Side {
  /** By client and queue, what has arrived. */
  readonly seen: Record<string, string[]> = {};
  readonly clients: Client[] = [];
  readonly declared = new Set<number>();
  readonly #addresses: readonly string[];
  readonly #prefix: string;

  constructor(addresses: readonly string[], prefix: string) {
    this.#addresses = addresses;
    this.#prefix = prefix;
  }

  /** After a failure, some connections may be closed already. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(this.clients.map(async ({ connection }) => connection.close()));
  }

  nameOf(what: string | number): string {
    return `${this.#prefix}-${what}`;
  }

  async connect(at: number): Promise<void> {
    await this.clients[at]?.connection.close();
    const connection = await amqplib.connect(this.#addresses[at % this.#addresses.length]!, {
      noDelay: true,
    });
    const channel = await connection.createConfirmChannel();
    channel.on('return', ({ content }: amqplib.Message) =>
      (this.seen[`${at} returned`] ??= []).push(String(content)),
    );
    this.clients[at] = { connection, channel, tags: new Map(), unacknowledged: new Map() };
  }

  async declare(at: number, queue: number): Promise<void> {
    const deadLetters = queue > 0 && {
      'x-dead-letter-exchange': '',
      'x-dead-letter-routing-key': this.nameOf(0),
    };
    await this.clients[at]!.channel.assertQueue(this.nameOf(queue), {
      arguments: { ...QUEUES[queue], ...deadLetters },
    });
    this.declared.add(queue);
  }

  receive(
    at: number,
    queue: number,
    message: amqplib.Message | null | false,
    noAck: boolean,
  ): void {
    const list = (this.seen[`${at} from ${queue}`] ??= []);
    if (!message) return void list.push(message === null ? 'cancelled' : 'empty');
    const { content, fields, properties } = message;
    const deaths = properties.headers?.['x-death']?.map(({ queue: from, reason, count }) => [
      from,
      reason,
      count,
    ]);
    list.push(
      JSON.stringify([
        String(content),
        fields.redelivered,
        fields.exchange,
        fields.routingKey,
        deaths,
      ]),
    );
    if (noAck) return;
    const held: Held = { message, queue, isOfDeletedQueue: false };
    this.clients[at]!.unacknowledged.set(`${queue} ${content} ${list.length}`, held);
  }

  async state(): Promise<string> {
    const counts = [];
    for (const queue of [...this.declared].toSorted())
      for (const { channel } of this.clients)
        counts.push(await channel.checkQueue(this.nameOf(queue)));
    return JSON.stringify({ counts, seen: Object.entries(this.seen).toSorted() }, undefined, 1);
  }
}

/**
 * RabbitMQ 3.10 settles a message by the name of its queue and an internal number. If the queue has been replaced, and the
 * channel consumes from the new one or holds a message of it, the new queue gets that number. It then settles whichever
 * message has the number, even that of another client. A rejection of an unknown number can end the queue.
 */
function wouldReachNewQueue({ tags, unacknowledged }: Client, key: string): boolean {
  const held = unacknowledged.get(key);
  if (!held?.isOfDeletedQueue) return false;
  return (
    tags.has(held.queue) ||
    [...unacknowledged.values()].some((it) => it.queue === held.queue && !it.isOfDeletedQueue)
  );
}

/** Chooses by the state of one side, and returns the operation with its description. */
function operationFor(
  model: Side,
  pick: Pick,
  step: number,
): readonly [string, (side: Side) => Promise<unknown>] {
  const at = pick([...model.clients.keys()]);
  const [queue, exchange, key, priority] = [
    pick([...QUEUES.keys()]),
    pick(EXCHANGES),
    pick(KEYS),
    pick([0, 1, 2, 3]),
  ];
  const [pattern, flag] = [pick([...KEYS, 'a.*', '#']), pick([true, false])];
  const { tags, unacknowledged } = model.clients[at]!;
  const picked = pick([...unacknowledged.keys()].toSorted());
  const held = wouldReachNewQueue(model.clients[at]!, picked) ? undefined : picked;
  const clientOf = (side: Side): Client => side.clients[at]!;
  const channelOf = (side: Side): amqplib.ConfirmChannel => clientOf(side).channel;
  const settle =
    (how: (channel: amqplib.Channel, message: amqplib.Message) => void) => async (side: Side) => {
      if (held === undefined) return;
      how(channelOf(side), clientOf(side).unacknowledged.get(held)!.message);
      clientOf(side).unacknowledged.delete(held);
    };
  const operations: Record<string, (side: Side) => Promise<unknown>> = {
    declare: (side) => side.declare(at, queue),
    bind: (side) =>
      channelOf(side)
        .bindQueue(side.nameOf(queue), side.nameOf(exchange), pattern)
        .then(() => {}),
    unbind: (side) =>
      channelOf(side)
        .unbindQueue(side.nameOf(queue), side.nameOf(exchange), pattern)
        .then(() => {}),
    async publish(side) {
      const [to, routingKey] = flag ? ['', side.nameOf(queue)] : [side.nameOf(exchange), key];
      channelOf(side).publish(to, routingKey, Buffer.from(`m${step}`), {
        mandatory: true,
        priority,
      });
      await channelOf(side).waitForConfirms();
    },
    async consume(side) {
      const client = clientOf(side);
      const tag = client.tags.get(queue);
      if (client.tags.delete(queue)) return void (await client.channel.cancel(tag!));
      await client.channel.prefetch(1 + priority);
      const onMessage = (message: amqplib.Message | null): void => {
        if (message === null) client.tags.delete(queue);
        side.receive(at, queue, message, false);
      };
      client.tags.set(
        queue,
        (await client.channel.consume(side.nameOf(queue), onMessage, { priority: at })).consumerTag,
      );
    },
    get: async (side) =>
      side.receive(at, queue, await channelOf(side).get(side.nameOf(queue), { noAck: flag }), flag),
    ack: settle((channel, message) => channel.ack(message)),
    reject: settle((channel, message) => channel.reject(message, flag)),
    purge: (side) => channelOf(side).purgeQueue(side.nameOf(queue)),
    disconnect: (side) => side.connect(at),
    async delete(side) {
      side.declared.delete(queue);
      for (const client of side.clients)
        for (const it of client.unacknowledged.values()) it.isOfDeletedQueue ||= it.queue === queue;
      return channelOf(side).deleteQueue(side.nameOf(queue));
    },
  };
  const often = ['publish', 'publish', 'publish', 'publish', 'ack', 'reject', 'bind'];
  let name = pick([...often, ...often, 'consume', ...Object.keys(operations)]);
  if (!model.declared.has(queue) || (name === 'delete' && queue === 0)) name = 'declare';
  const details = {
    at,
    queue,
    exchange,
    key,
    pattern,
    priority,
    flag,
    held,
    isConsuming: tags.has(queue),
  };
  return [`${step}: ${name} ${JSON.stringify(details)}`, operations[name]!];
}

/** Returns the number of deliveries. */
async function compare(
  rabbit: string,
  addresses: readonly string[],
  seed: number,
): Promise<number> {
  const random = seededRandom(seed);
  const pick: Pick = (items) => items[random.uint32() % items.length]!;
  const prefix = `${addresses.length}-${seed}`;
  await using model = new Side([rabbit], prefix);
  await using ours = new Side(
    addresses.map((it) => `amqp://${it}`),
    prefix,
  );
  for (const side of [model, ours]) {
    for (let at = 0; at < CLIENTS; at++) await side.connect(at);
    for (const type of EXCHANGES)
      await side.clients[0]!.channel.assertExchange(side.nameOf(type), type);
    await side.declare(0, 0);
  }
  const history: string[] = [];
  for (let step = 0; step < OPERATIONS; step++) {
    const [text, operation] = operationFor(model, pick, step);
    history.push(text);
    const message = history.slice(-8).join('\n');
    expect([message, await operation(ours)]).toEqual([message, await operation(model)]);
    // Both go on after they have answered, for example with dead letters. RabbitMQ is done when it stays the same.
    let wanted = await model.state();
    for (let before; wanted !== before; wanted = await model.state())
      before = (await pause(15), wanted);
    await expect.poll(() => ours.state(), { message, timeout: 15_000, interval: 10 }).toBe(wanted);
  }
  for (const { connection } of [...model.clients, ...ours.clients]) await connection.close();
  const deliveries = Object.values(ours.seen).flat().length;
  report({ operations: OPERATIONS, deliveries });
  return deliveries;
}

describe('the clients see the same as with RabbitMQ', () => {
  const broker = useBroker();
  let folder: TemporaryFolder;
  let rabbit: RabbitMq;
  beforeAll(async () => {
    folder = await temporaryFolder();
    rabbit = await startRabbitMq({ folder: folder.path, serverCore: 'any' } as Context);
  }, 300_000);
  afterAll(async () => {
    // If RabbitMQ has not started, an error here would leave the broker running.
    await rabbit?.stop();
    await folder[Symbol.asyncDispose]();
  });

  it.each(seeds)(
    'on one broker (seed %i)',
    async (seed) => {
      expect(await compare(rabbit.url, [broker().amqp], seed)).toBeGreaterThan(0);
    },
    900_000,
  );

  it.each(seeds)(
    'on three brokers (seed %i)',
    async (seed) => {
      await using data = await temporaryFolder();
      await using brokers = await ClusterProcesses.start({
        folder: data.path,
        config: { ...AMQP_CONFIG, 'default.replication.factor': '3' },
      });
      expect(
        await compare(
          rabbit.url,
          brokers.nodeIds.map((id) => brokers.broker(id).amqp),
          seed,
        ),
      ).toBeGreaterThan(0);
    },
    900_000,
  );
});
