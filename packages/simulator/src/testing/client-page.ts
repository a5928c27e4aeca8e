/** A browser for tests of the rooms client: a storage, one session at a time, and any number of fronts. */
import type { Clock, Connection } from '@odradek/ports';
import { MemoryStorage, RoomFront, RoomSession } from '@odradek/rooms/client';
import type { FrontOptions, RoomStorage, SessionOptions, Store } from '@odradek/rooms/client';
import {
  FrameReader,
  decodeRecords,
  frameHead,
  type Frame,
  type FromPage,
  type FromServer,
} from '@odradek/rooms/wire';
import type { RoomsWorld } from '../rooms/rooms-world.ts';
import { ROOMS_PORT } from '../rooms/server-node.ts';
import type { Process } from '../time/process.ts';
import { startClient } from '../workload/client-host.ts';

export class ClientPage {
  readonly machine: string;
  readonly errors: (Error & { errorName?: string })[] = [];
  /** What all sessions have sent. */
  readonly sent: FromPage[] = [];
  /** The types of the messages that the servers have sent to them. */
  readonly received: string[] = [];
  /** How many records the servers have sent to them. */
  receivedRecords = 0;
  /** When they have dialed. */
  readonly dialedAtMs: number[] = [];
  readonly storage: RoomStorage;
  /** The token. */
  user: string;
  /** Makes each change of the storage fail with this error. */
  storageError: Error | undefined;
  /** Added to the wall clock of the next sessions and fronts. */
  clockAheadMs = 0;
  /** The next connections remove these fields from the server's messages, as if it were of an earlier version. */
  hiddenFields: readonly string[] = [];
  /** Makes the servers take it for a page that was built before events could change. */
  isBeforeChanges = false;
  /** The index of the server that it connects to. */
  server = 0;
  /** Replace it for a page of an earlier version. */
  client = { RoomFront, RoomSession };
  session: RoomSession | undefined;
  /** Whose servers it dials. */
  world: RoomsWorld;
  /** Gets each new connection before the session does. */
  onConnection: (connection: Connection) => void = () => {};
  readonly #fronts: RoomFront[] = [];
  readonly #frozen = new Set<RoomFront>();
  readonly #connections: Connection[] = [];
  #process: Process | undefined;
  #unlinks: (() => void)[] = [];
  #isOffline = false;
  #starts = 0;

  constructor(world: RoomsWorld, user: string, machine = world.newName('browser')) {
    const memory = new MemoryStorage();
    this.machine = machine;
    this.world = world;
    this.user = user;
    this.storage = {
      transact: (mode, work) =>
        mode !== 'read' && this.storageError
          ? Promise.reject(this.storageError)
          : memory.transact(mode, work),
    };
  }

  /** A front in a tab of its own, which outlives the sessions. */
  front(options: Partial<FrontOptions> = {}): RoomFront {
    const { clock, random } = this.#start().cluster.host;
    const onError = (error: unknown): void => void this.errors.push(error as Error);
    const front = new this.client.RoomFront({
      clock: ahead(clock, this.clockAheadMs),
      random,
      storage: this.storage,
      onError,
      ...options,
    });
    this.#fronts.push(front);
    if (this.session !== undefined) this.#link(front, this.session);
    return front;
  }

  /** Starts a session for all fronts. An earlier one is left running. */
  async lead(options: Partial<SessionOptions> = {}): Promise<RoomSession> {
    const { process, cluster } = this.#start();
    const { random } = cluster.host;
    const clock = ahead(cluster.host.clock, this.clockAheadMs);
    const storage: RoomStorage = {
      transact: (mode, work) =>
        process.isAlive ? this.storage.transact(mode, work) : new Promise(() => {}),
    };
    const credentials = async (): Promise<string> => this.user;
    const dial = (): Promise<Connection> => this.#dial(process);
    const session = await this.world.result(
      this.client.RoomSession.open({ clock, random, storage, credentials, dial, ...options }),
    );
    [this.#process, this.session] = [process, session];
    for (const front of this.#fronts) if (!this.#frozen.has(front)) this.#link(front, session);
    return session;
  }

  /** The front with this index does not notice the next session until the result is called. */
  freezeFront(index: number): () => void {
    const front = this.#fronts[index]!;
    this.#frozen.add(front);
    return () => {
      this.#frozen.delete(front);
      this.#link(front, this.session!);
    };
  }

  /** Ends the session's tab, which stores nothing more. */
  crash(): void {
    this.#process!.end();
    for (const unlink of this.#unlinks.splice(0)) unlink();
    this.session = undefined;
  }

  /** `isNoticed` is false if the browser has no event for it, as when a server is back. */
  setOffline(isOffline: boolean, isNoticed = true): void {
    this.#isOffline = isOffline;
    if (isOffline) for (const connection of this.#connections.splice(0)) connection.destroy();
    else if (isNoticed) this.session?.wake();
  }

  #start(): ReturnType<typeof startClient> {
    return startClient(this.world.environment, this.machine, `${this.machine} ${++this.#starts}`);
  }

  #link(front: RoomFront, session: RoomSession): void {
    const sessionEnd = session.attach((messages) => frontEnd.receive(messages));
    const frontEnd: ReturnType<RoomFront['attach']> = front.attach((messages) =>
      sessionEnd.receive(messages),
    );
    this.#unlinks.push(() => frontEnd.detach());
  }

  async #dial(process: Process): Promise<Connection> {
    const { network, servers, scheduler } = this.world;
    this.dialedAtMs.push(scheduler.nowMs);
    if (this.#isOffline) throw new Error('offline');
    const dial = network.dialFrom(process);
    const connection = await dial({ host: servers[this.server]!.machine, port: ROOMS_PORT });
    const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
    const send = connection.send.bind(connection);
    connection.send = (chunks) => {
      for (const chunk of chunks) frames.add(chunk, false);
      for (let frame; (frame = frames.next());) this.sent.push(...messagesIn(frame));
      return send(chunks);
    };
    watchFrames(connection, ({ message, body }) => {
      this.received.push((message as FromServer).type);
      this.receivedRecords += decodeRecords(body).length;
    });
    if (this.hiddenFields.length > 0) hideFields(connection, this.hiddenFields);
    if (this.isBeforeChanges) withoutChanges(connection);
    this.onConnection(connection);
    this.#connections.push(connection);
    return connection;
  }
}

const ahead = (clock: Clock, aheadMs: number): Clock =>
  new Proxy(clock, {
    get(_, name: keyof Clock) {
      if (name === 'wallTimeMs') return () => clock.wallTimeMs() + aheadMs;
      const member = clock[name];
      return typeof member === 'function' ? member.bind(clock) : member;
    },
  });

function messagesIn(frame: Frame): FromPage[] {
  const message = frame.message as FromPage;
  return [message, ...((message.type === 'hello' && message.early) || [])];
}

function watchFrames(connection: Connection, onFrame: (frame: Frame) => void): void {
  const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
  const start = connection.start.bind(connection);
  connection.start = (handler) =>
    start({
      onDrain: () => handler.onDrain(),
      onClose: (...reason) => handler.onClose(...reason),
      onBytes(bytes, ...rest) {
        frames.add(bytes, false);
        for (let frame; (frame = frames.next());) onFrame(frame);
        handler.onBytes(bytes, ...rest);
      },
    });
}

function withoutChanges(connection: Connection): void {
  const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
  const send = connection.send.bind(connection);
  connection.send = (chunks) => {
    const sent: Uint8Array[] = [];
    for (const chunk of chunks) frames.add(chunk, false);
    for (let frame; (frame = frames.next());) {
      for (const message of messagesIn(frame)) Reflect.deleteProperty(message, 'changes');
      sent.push(frameHead(frame.message as never, frame.body.length), frame.body);
    }
    return send(sent);
  };
}

/** The server does not get the page's messages of these types. */
export function dropMessages(connection: Connection, types: readonly FromPage['type'][]): void {
  const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
  const send = connection.send.bind(connection);
  connection.send = (chunks) => {
    const sent: Uint8Array[] = [];
    for (const chunk of chunks) frames.add(chunk, false);
    for (let frame; (frame = frames.next());)
      if (!types.includes((frame.message as FromPage).type))
        sent.push(frameHead(frame.message as never, frame.body.length), frame.body);
    return sent.length === 0 || send(sent);
  };
}

type Origin = string | number;

/** The server gets the page's writes with this `origin`, as from a faulty or later release. */
export function replaceOrigins(
  connection: Connection,
  origin: Origin | ((sent: Origin) => Origin),
): void {
  const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
  const send = connection.send.bind(connection);
  connection.send = (chunks) => {
    const sent: Uint8Array[] = [];
    for (const chunk of chunks) frames.add(chunk, false);
    for (let frame; (frame = frames.next());) {
      const message = frame.message as FromPage;
      // The origin of a resent write says nothing about what the page was showing.
      const hasOrigin = message.type === 'write' && message.origin !== undefined;
      if (hasOrigin && !`${message.origin}`.startsWith('[null'))
        message.origin = typeof origin === 'function' ? origin(message.origin!) : origin;
      sent.push(frameHead(message, frame.body.length), frame.body);
    }
    return send(sent);
  };
}

/** The server's messages wait if `isHeld` says so. The result delivers the next one, and returns false if there is none. */
export function holdMessages(
  connection: Connection,
  isHeld: (message: FromServer) => boolean,
): () => boolean {
  const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
  const start = connection.start.bind(connection);
  const waiting: (() => void)[] = [];
  connection.start = (handler) =>
    start({
      onDrain: () => handler.onDrain(),
      onClose: (...reason) => handler.onClose(...reason),
      onBytes(bytes) {
        frames.add(bytes, false);
        for (let frame; (frame = frames.next());) {
          const message = frame.message as FromServer;
          const copy = Uint8Array.of(...frameHead(message, frame.body.length), ...frame.body);
          if (isHeld(message)) waiting.push(() => handler.onBytes(copy, true));
          else handler.onBytes(copy, true);
        }
      },
    });
  return () => {
    const deliver = waiting.shift();
    deliver?.();
    return deliver !== undefined;
  };
}

export function hideFields(connection: Connection, fields: readonly string[]): void {
  const frames = new FrameReader({ messageBytes: Infinity, bodyBytes: Infinity });
  const start = connection.start.bind(connection);
  connection.start = (handler) =>
    start({
      onDrain: () => handler.onDrain(),
      onClose: (...reason) => handler.onClose(...reason),
      onBytes(bytes) {
        frames.add(bytes, false);
        for (let frame; (frame = frames.next());) {
          for (const field of fields) Reflect.deleteProperty(frame.message as object, field);
          const head = frameHead(frame.message as never, frame.body.length);
          handler.onBytes(Uint8Array.of(...head, ...frame.body), true);
        }
      },
    });
}

/** Subscribes, and returns a function that gives the snapshot, with a list of all snapshots so far. */
export function watched<Snapshot>(
  store: Store<Snapshot>,
): (() => Snapshot) & { readonly all: Snapshot[]; readonly stop: () => void } {
  const all: Snapshot[] = [];
  const stop = store.subscribe(() => all.push(store.getSnapshot()));
  return Object.assign(() => store.getSnapshot(), { all, stop });
}
