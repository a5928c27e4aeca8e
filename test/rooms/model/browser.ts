/** A real page that has all rooms open. */
import type { Connection } from '@odradek/ports';
import { count, pendingWrites, query } from '@odradek/rooms';
import type { Mutation, Room, RoomMessage, Timeline } from '@odradek/rooms';
import type { RoomFront } from '@odradek/rooms/client';
import { FrameReader, frameHead, type FromPage, type FromServer } from '@odradek/rooms/wire';
import { ClientPage, type RoomsWorld } from '@odradek/simulator/testing/rooms';
import { LATEST, mutationOf, readerTopics, type Call, type Topics } from './app.ts';
import { ROOMS } from './model.ts';
import type { Value, Version } from './room.ts';

export class Browser {
  readonly page: ClientPage;
  front!: RoomFront;
  topics!: Topics;
  mutation!: Mutation<Call>;
  /** So many more frames pass, in either direction. The next one is lost with its connection. */
  framesUntilCut = Infinity;
  cuts = 0;
  /** With the version of its code as the state. */
  showsPresence = false;
  /** Of its rows, after comparisons with a server's. Loading all rows would hide a wrong repair. */
  readonly repairs: { readonly room: string; isRight: boolean }[] = [];
  /** The ids of the calls that `onRefused` has got as `Superseded`. */
  readonly supersededCalls = new Set<number>();

  constructor(world: RoomsWorld, user: string, machine = user) {
    this.page = new ClientPage(world, user, machine);
    this.page.onConnection = (connection) => this.#countFrames(connection);
  }

  /** Opens a new tab, on the same storage. The earlier one stays to tell what becomes of its writes. */
  async load(version: Version, lateRoom?: string): Promise<void> {
    if (this.page.session !== undefined) this.close();
    if (lateRoom !== undefined) await this.#missDeletion(lateRoom);
    this.topics = readerTopics(version);
    this.mutation = mutationOf(this.topics, version);
    this.front = this.page.front();
    this.front.onRefused(({ mutation, errorName, value }) => {
      if (mutation !== undefined && errorName === 'Superseded')
        this.supersededCalls.add((value as Call).id);
    });
    await this.page.lead();
    for (const name of ROOMS) {
      const { messages, tasks } = this.topics;
      const room = this.room(name);
      for (const store of [
        this.timeline(name),
        room.rows(tasks),
        query(room, tasks, LATEST),
        count(room, tasks),
        room.unread(messages),
        pendingWrites(room),
      ])
        store.subscribe(() => {});
      if (!this.showsPresence) continue;
      room.presence.subscribe(() => {});
      room.presence.set(version);
    }
  }

  close(): void {
    for (const name of ROOMS) this.room(name).leave();
    this.page.crash();
  }

  room(name: string): Room {
    return this.front.room(name);
  }

  timeline(room: string): Timeline<Value> {
    return this.room(room).timeline(this.topics.messages, { last: Infinity });
  }

  /** The list grows until the page is closed. */
  follow(room: string, onError: (error: unknown) => void): readonly RoomMessage<Value>[] {
    const all: RoomMessage<Value>[] = [];
    const options = { from: 'earliest', onReset: () => void all.splice(0) } as const;
    const collect = async (): Promise<void> => {
      for await (const event of this.room(room).follow(this.topics.messages, options))
        all.push(event);
    };
    collect().catch(onError);
    return all;
  }

  /** The bodies of the accepted writes that it would send again, by their sequence numbers. */
  async keptTexts(): Promise<Map<number, string>> {
    const kept = (await this.page.storage.transact('read', (it) => it.list('kept'))) as {
      receipt: [number];
      body: Uint8Array;
    }[];
    return new Map(kept.map(({ receipt, body }) => [receipt[0], new TextDecoder().decode(body)]));
  }

  /** Gives the stored copy a row whose deletion no server remembers. */
  #missDeletion(room: string): Promise<void> {
    const table = `records|rows|${room}|tasks`;
    return this.page.storage.transact('strict', async (it) => {
      const [row] = (await it.list(table)) as { offset: number }[];
      if (row)
        it.put(table, 'expired', {
          ...row,
          key: 'expired',
          offset: row.offset >> 1,
          timestampMs: 1,
        });
    });
  }

  /** The result takes the messages of one connection. */
  #watchRepairs(): (message: FromPage | FromServer) => void {
    const rooms = new Map<number, string>();
    const repairs = new Map<string, Browser['repairs'][number]>();
    const see = (message: FromPage | FromServer): void => {
      if (message.type === 'hello') message.early?.forEach(see);
      else if (message.type === 'follow' && message.topic === 'tasks') {
        rooms.set(message.id, message.room);
        const repair = repairs.get(message.room);
        if (repair && message.after === undefined) repair.isRight = false;
      } else if (message.type === 'live' && message.isCompared) {
        const repair = { room: rooms.get(message.id)!, isRight: true };
        repairs.set(repair.room, repair);
        this.repairs.push(repair);
      } else if (message.type === 'denied' || message.type === 'reset') repairs.clear();
    };
    return see;
  }

  #countFrames(connection: Connection): void {
    const watch = this.#watchRepairs();
    let isCut = false;
    const passing = (pass: (frame: Uint8Array) => void): ((bytes: Uint8Array) => void) => {
      const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
      return (bytes) => {
        frames.add(bytes, false);
        for (let frame; !isCut && (frame = frames.next());) {
          if (this.framesUntilCut-- > 0) {
            watch(frame.message as FromPage);
            const head = frameHead(frame.message as FromPage, frame.body.length);
            pass(new Uint8Array(Buffer.concat([head, frame.body])));
            continue;
          }
          [isCut, this.framesUntilCut] = [true, Infinity];
          this.cuts++;
          connection.destroy();
        }
      };
    };
    const [send, start] = [connection.send.bind(connection), connection.start.bind(connection)];
    let hasSpace = true;
    const sendBytes = passing((frame) => (hasSpace = send([frame])));
    connection.send = (chunks) => {
      for (const chunk of chunks) sendBytes(chunk);
      return hasSpace;
    };
    connection.start = (handler) =>
      start({
        onDrain: () => handler.onDrain(),
        onClose: (...reason) => handler.onClose(...reason),
        onBytes: passing((frame) => handler.onBytes(frame, true)),
      });
  }
}
