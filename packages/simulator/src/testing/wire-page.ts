/** A page for tests of the room server. It sends the protocol's messages as it is told, and keeps what it receives. */
import type { Connection } from '@odradek/ports';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import {
  FrameReader,
  PROTOCOL_VERSION,
  decodeRecords,
  encodeContent,
  frameHead,
  type EarlyMessage,
  type FromPage,
  type FromServer,
  type MessageOf,
} from '@odradek/rooms/wire';
import type { RoomsWorld } from '../rooms/rooms-world.ts';
import { ROOMS_PORT } from '../rooms/server-node.ts';

export interface Received {
  readonly offset: number;
  readonly timestampMs: number;
  readonly author: string | null;
  readonly key: string | null;
  readonly value: unknown;
}

type Answer = MessageOf<FromServer, 'written' | 'refused'>;
type Without<T, Field extends keyof T> = T extends unknown ? Omit<T, Field> : never;

export interface WriteOptions {
  readonly key?: string;
  readonly sequence?: number;
  readonly isRepeated?: boolean;
  readonly acceptedMs?: number | undefined;
  readonly origin?: string | number | undefined;
  readonly removed?: readonly string[];
}

export class WirePage {
  readonly machine: string;
  readonly messages: FromServer[] = [];
  connection!: Connection;
  isClosed = false;
  receivedBytes = 0;
  onFrame: (message: FromServer, body: Uint8Array) => void = () => {};
  readonly #world: RoomsWorld;
  readonly #records = new Map<number, Received[]>();
  #nextNumber = 1;

  private constructor(world: RoomsWorld) {
    this.#world = world;
    this.machine = world.newName('page');
  }

  /** Resolves after the server's `welcome` or `bye`. */
  static async open(
    world: RoomsWorld,
    user: string,
    { server = 0, writer = '', early = undefined as EarlyMessage[] | undefined } = {},
  ): Promise<WirePage> {
    const page = new WirePage(world);
    const dial = world.network.dialFrom(world.scheduler.startProcess(page.machine, page.machine));
    page.connection = await world.result(
      dial({ host: world.servers[server]!.machine, port: ROOMS_PORT }),
    );
    const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
    page.connection.start({
      onBytes(chunk, isOwned) {
        page.receivedBytes += chunk.length;
        frames.add(chunk, isOwned);
        for (let frame; (frame = frames.next()) !== undefined;)
          page.#receive(frame.message as FromServer, frame.body);
      },
      onDrain() {},
      onClose: () => (page.isClosed = true),
    });
    page.send({
      type: 'hello',
      version: PROTOCOL_VERSION,
      writer: writer || page.machine,
      token: user,
      early,
    });
    await world.until(() => page.messages.length > 0);
    return page;
  }

  send(message: FromPage, body: Uint8Array = new Uint8Array(0)): void {
    this.connection.send([frameHead(message, body.length), body]);
  }

  /** Returns the id of the request. */
  request(message: Without<Extract<FromPage, { id: number; room: string }>, 'id'>): number {
    const id = this.#nextNumber++;
    this.send({ ...message, id });
    return id;
  }

  /** Joins the room unless the page has, follows, and waits until it has caught up. */
  async follow(
    room: string,
    topic: string,
    from: Pick<MessageOf<FromPage, 'follow'>, 'after' | 'last'> = {},
  ): Promise<number> {
    if (!this.all('joined').some((joined) => joined.room === room))
      this.send({ type: 'join', room });
    const id = this.request({ type: 'follow', room, topic, ...from });
    await this.#world.until(() => this.all('live').some((live) => live.id === id));
    return id;
  }

  /** Returns the sequence. */
  write(
    room: string,
    topic: string,
    value: unknown,
    { key, sequence = this.#nextNumber++, ...rest }: WriteOptions = {},
  ): number {
    const bytes = value === null ? null : utf8Encode(JSON.stringify(value));
    this.send(
      { type: 'write', sequence, room, topic, ...rest },
      encodeContent({ key: key ?? null, value: bytes, headers: [] }),
    );
    return sequence;
  }

  answerTo(sequence: number): Answer | undefined {
    return this.messages.find(
      (message): message is Answer =>
        ['written', 'refused'].includes(message.type) && (message as Answer).sequence === sequence,
    );
  }

  async answer(sequence: number): Promise<Answer> {
    await this.#world.until(() => this.answerTo(sequence) !== undefined);
    return this.answerTo(sequence)!;
  }

  all<Type extends FromServer['type']>(type: Type): MessageOf<FromServer, Type>[] {
    return this.messages.filter((message) => message.type === type) as MessageOf<
      FromServer,
      Type
    >[];
  }

  /** Since the last `reset`. */
  records(id: number): readonly Received[] {
    return this.#records.get(id) ?? [];
  }

  values(id: number): unknown[] {
    return this.records(id).map(({ value }) => value);
  }

  /** The ids of the users who are present, with their states. */
  members(room: string): Record<string, unknown> {
    const members = new Map<string, readonly [string, unknown]>();
    for (const { isFirst, set, left } of this.all('members').filter(
      (message) => message.room === room,
    )) {
      if (isFirst) members.clear();
      for (const { id, user, state } of set) members.set(id, [user.id, JSON.parse(state)]);
      for (const id of left) members.delete(id);
    }
    return Object.fromEntries(members.values());
  }

  #receive(message: FromServer, body: Uint8Array): void {
    this.onFrame(message, body);
    if (message.type === 'ping') this.send({ type: 'pong' });
    if (message.type === 'reset') this.#records.delete(message.id);
    if (message.type !== 'records') return void this.messages.push(message);
    const records = this.#records.get(message.id) ?? [];
    this.#records.set(message.id, records);
    for (const { offset, timestampMs, author, key, value } of decodeRecords(body))
      records.push({
        offset,
        timestampMs,
        author,
        key,
        value: value && JSON.parse(utf8Decode(value)),
      });
  }
}
