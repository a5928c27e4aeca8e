/** A session owns the connection, the local copies and the sending of the outbox, and serves any number of fronts. */
import type { Clock, Connection, Random } from '@odradek/ports';
import { headOf } from '../../queries/virtual-topic.ts';
import type { FromServer, PublicUser } from '../../wire/messages.ts';
import { storedPatternsOf } from '../../wire/patterns.ts';
import type { ConnectionStatus } from '../api.ts';
import type { Failure } from '../errors.ts';
import { Batcher, LINK_VERSION } from '../link.ts';
import type { LinkEnd, ToFront, ToSession } from '../link.ts';
import { FencedStorage } from '../storage/fenced-storage.ts';
import type { Opened } from '../storage/fenced-storage.ts';
import { copyKeyOf, writeHead, type StoredWrite } from '../storage/format.ts';
import type { RoomStorage } from '../storage/storage.ts';
import { AddressCheck } from './address-check.ts';
import { Checker } from './checker.ts';
import { Delays } from './delays.ts';
import { FormerAppReview } from './former-app.ts';
import type { Addresses } from './other-address.ts';
import { Outbox } from './outbox.ts';
import { admitApp } from './own-app.ts';
import { noteClaims } from './own-token.ts';
import type { Interest } from './part.ts';
import { Recovery } from './recovery.ts';
import { Reviewer } from './reviewer.ts';
import { RoomTable } from './room-table.ts';
import { Sender } from './sender.ts';
import { ServerLink, type Welcome } from './server-link.ts';
import { Cache } from './cache.ts';

/** Can make the writes of a room wait. */
export interface SendGate {
  /** Gets the next write of the room. */
  holds(room: string, timestampMs: number): boolean;
  /** Calls the listener when `holds` may have changed. Returns the function that ends this. */
  subscribe(listener: () => void): () => void;
}

export interface SessionOptions extends Addresses {
  readonly clock: Clock;
  readonly random: Random;
  readonly storage: RoomStorage;
  /** Opens a connection to a room server. */
  readonly dial: () => Promise<Connection>;
  /** Makes the next call of `dial` use HTTP. */
  readonly fallBack?: (() => void) | undefined;
  /** Lets a debug log wrap the connection and the storage. */
  readonly observe?: ((options: SessionOptions) => SessionOptions) | undefined;
  /** Called for each connection, and before a token expires. */
  readonly credentials?: (() => Promise<string>) | undefined;
  /** The id of the user whose storage it is. By default that is the first user whom a server welcomes. */
  readonly user?: string | undefined;
  /**
   * The space for copies. Only those of rooms that are not joined are deleted for it. 64 MiB by default. The accepted
   * writes that are kept get a quarter as much.
   */
  readonly copyBytes?: number | undefined;
  readonly gate?: SendGate;
  /** Called with each user whom a server has welcomed. Nothing is sent as a user who is not the owner. */
  readonly onUser?: (user: PublicUser, isOwner: boolean) => void | Promise<void>;
  /** The session has closed by itself, because another one has opened the storage, or the storage was cleared. */
  readonly onFenced?: () => void;
}

interface Front {
  readonly messages: Batcher<ToFront>;
  readonly interests: Map<number, Interest>;
}

const COPY_BYTES = 64 * 2 ** 20;
/** The same error of the same room is reported at most this often. */
const REPORT_MS = 5_000;
const REPORTS_MAX = 100;
const LIMITED_DELAYS = ['RateLimited', 'AwaitsLostWrite'];
const UNPLACED: Failure = {
  errorName: 'ServerOutdated',
  reason: 'with writes in so many rooms, a loss may go unnoticed until the server is updated',
};

export class RoomSession {
  readonly #options: SessionOptions;
  readonly #storage: FencedStorage;
  readonly #server: ServerLink;
  readonly #outbox: Outbox;
  readonly #sender: Sender;
  readonly #cache: Cache;
  readonly #whileOnline: readonly { start(): void; stop(): void }[];
  readonly #recovery: Recovery;
  readonly #rooms: RoomTable;
  readonly #fronts = new Set<Front>();
  readonly #delays = new Delays((message) => this.#broadcast(message));
  readonly #reportedAtMs = new Map<string, number>();
  readonly #leaveGate: (() => void) | undefined;
  #user: PublicUser | undefined;
  #patterns: string | undefined;
  #lastWelcome: Welcome | undefined;
  #connection: ConnectionStatus['connection'] = 'connecting';
  #closing: Promise<void> | undefined;

  /** Takes the storage from any earlier session, and begins to connect. Rejects if the storage fails. */
  static async open(given: SessionOptions): Promise<RoomSession> {
    const options = given.observe?.(given) ?? given;
    const { storage, random, address } = options;
    const opened = await FencedStorage.open(storage, random, (it) => noteClaims(it, address));
    return new this(options, opened);
  }

  private constructor(options: SessionOptions, opened: Opened) {
    const { clock, random, dial, credentials, onUser, copyBytes = COPY_BYTES } = options;
    const host = { clock, random, onProblem: () => this.#broadcast(this.#status()) };
    this.#options = options;
    this.#user = opened.head.user;
    this.#patterns = opened.head.patterns;
    this.#storage = opened.storage;
    this.#storage.onFenced = () => {
      if (this.#closing !== undefined) return;
      void this.close();
      options.onFenced?.();
    };
    const server = (this.#server = new ServerLink({
      ...{ clock, random, dial, credentials, writer: opened.head.writer },
      fallBack: options.fallBack,
      owner: () => this.#owner(),
      guesses: () => this.#rooms.guesses(),
      admit: async (welcome): Promise<void> => {
        const { user, app, patterns, laterVersions } = welcome;
        // Only a server of an earlier release sends no `laterVersions`.
        await this.#admit(user, storedPatternsOf(patterns, !!laterVersions));
        await admitApp(context, this.#rooms, this.#storage, app, options.address);
        this.#lastWelcome = welcome;
      },
      onOtherUser: (user) => void Promise.resolve(onUser?.(user, false)).catch(() => {}),
      hasUnanswered: () => sender.hasUnanswered,
      onStatus: () => this.#connectionChanged(),
      onMessage: (message) =>
        message.type === 'hidden' ? checker.start() : this.#receive(message),
    }));
    const outbox = (this.#outbox = new Outbox(opened, {
      ...host,
      onFull: () => this.#makeSpace(),
      onChange: (change) => this.#broadcast(change),
      onAdded: (writes) => {
        addresses.added(writes);
        sender.added(writes);
      },
      onCancelled: (write) => {
        sender.cancelled(write);
        sender.retry(write.room);
      },
      onRevived: (writes) => sender.revived(writes),
      onSent: () => {
        if (this.#closing === undefined) this.#rooms.sweepSoon();
        this.#recovery.proceed();
      },
      isAwaited: (write) => this.#rooms.awaits(write),
      onTakenBack: (key) => reviewer.request(key),
      connection: () => this.#cache.stampAt(-1, 0).connection,
      keptBytes: copyBytes / 4,
      partitions: {
        countOf: (topic) => {
          const { topics = [], partitions } = this.#lastWelcome ?? {};
          return partitions?.[topics.indexOf(topic)];
        },
        onUnplaced: () => this.#report(UNPLACED),
      },
    }));
    // Other stores do not wait for lost or cancelled writes. If these waited, two stores could wait for each other.
    const mustWait = ({ room, sequence, timestampMs, acceptedMs }: StoredWrite): boolean =>
      this.#recovery.holds(room) ||
      (!acceptedMs &&
        !!options.gate?.holds(room, timestampMs) &&
        !outbox.pending.get(sequence)?.isCancelled);
    const sender: Sender = (this.#sender = new Sender(clock, outbox, server, mustWait));
    this.#leaveGate = options.gate?.subscribe(() => sender.retry());
    const cache = (this.#cache = new Cache(opened, host, copyBytes));
    const report = (failure: Failure, room: string): void => this.#report(failure, room);
    const context = { clock, random, server, outbox, sender, cache, report };
    this.#recovery = new Recovery(
      { ...context, isOpen: (room) => !!this.#rooms.get(room), onChange: host.onProblem },
      this.#delays,
    );
    const reviewer: Reviewer = new Reviewer(context, (room) => this.#recovery.isVerified(room));
    const onGone = (room: string): void => this.#recovery.doubt(room);
    this.#rooms = new RoomTable({ ...context, onGone }, () => this.#user, this.#delays);
    const checker: Checker = new Checker(context, this.#rooms);
    cache.onLacking = (key) => (this.#connection === 'online' ? checker.add(key) : undefined);
    const addresses: AddressCheck = new AddressCheck(context, this.#storage, this.#delays, options);
    const formerApp = new FormerAppReview(context, this.#storage);
    this.#whileOnline = [this.#recovery, addresses, sender, reviewer, checker, formerApp];
    server.wake();
  }

  /** Serves a front. `send` must deliver in order. */
  attach(send: (messages: ToFront[]) => void): LinkEnd<ToSession> {
    const front: Front = { messages: new Batcher(send), interests: new Map() };
    if (this.#closing === undefined) {
      this.#fronts.add(front);
      front.messages.add(this.#status());
      front.messages.add(this.#outbox.all());
      front.messages.add(this.#delays.all());
      this.#outbox.refresh('any');
    }
    return {
      receive: (messages) => {
        for (const message of messages) if (this.#fronts.has(front)) this.#serve(front, message);
      },
      detach: () => {
        this.#detach(front);
        // The front may have ended between a change of the storage and its message about it.
        this.#outbox.refresh('any');
      },
    };
  }

  /** The network is back, or the user has signed in again: connects at once, or checks the connection. */
  wake(): void {
    this.#server.wake();
    this.#outbox.refresh();
  }

  /** Ends the connection at once. Resolves when what the session knows is stored. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#leaveGate?.();
    this.#server.close();
    for (const each of this.#whileOnline) each.stop();
    for (const front of this.#fronts) this.#detach(front);
    this.#rooms.close();
    await Promise.all([this.#outbox.close(), this.#cache.close()]);
    this.#storage.close();
  }

  #detach(front: Front): void {
    if (!this.#fronts.delete(front)) return;
    front.messages.close();
    for (const interest of front.interests.values()) this.#rooms.remove(interest);
  }

  #serve({ messages, interests }: Front, message: ToSession): void {
    switch (message.type) {
      case 'want': {
        const { id, want } = message;
        const interest: Interest = interests.get(id) ?? {
          want,
          front: messages,
          tell: (update) => messages.add({ type: 'update', id, update }),
        };
        interests.set(id, Object.assign(interest, { want }));
        return this.#rooms.add(interest);
      }
      case 'release': {
        const interest = interests.get(message.id);
        interests.delete(message.id);
        return interest && this.#rooms.remove(interest);
      }
      case 'stored':
        if (message.isFull) this.#makeSpace();
        return this.#outbox.refresh(message.removed);
      case 'outdated': {
        const { room, topic, rows, areOwn } = message;
        return this.#cache.outdate(room, headOf(topic), rows, areOwn);
      }
      case 'superseded': {
        const key = copyKeyOf({ kind: 'rows', room: message.room, topic: message.topic });
        return this.#cache.spare.has(key) ? this.#cache.drop(key) : undefined;
      }
      case 'signal':
        return this.#rooms.get(message.room)?.signal(message.name, message.data, messages);
      case 'copies':
        return this.#server.welcome?.takesCopies ? this.#server.send(message) : undefined;
      case 'verify':
        return this.#recovery.hurry(message.isForAll);
      case 'verify calls':
        return this.#recovery.doubtCalls();
      case 'round trip':
        return this.#server.ping(() => messages.add(message));
      case 'resume':
        return this.wake();
    }
  }

  #receive(message: FromServer): void {
    if (message.type === 'erased') return this.#broadcast(message);
    if (message.type === 'restarted') return this.#recovery.repeat();
    if (message.type === 'written' || message.type === 'refused') {
      const room = this.#outbox.pending.get(message.sequence)?.room;
      this.#sender.answered(message);
      if (room !== undefined) this.#rooms.receive(room, message);
    } else if ('room' in message) {
      this.#rooms.receive(message.room, message);
      // Without a view of the room, nobody would learn why a write waits. Some waits end by themselves.
      if (message.type === 'delayed' && !LIMITED_DELAYS.includes(message.errorName))
        this.#report(
          message.errorName === 'RecordsLost'
            ? message
            : { ...message, reason: `waits: ${message.reason}` },
          message.room,
        );
    }
  }

  /** Also makes sure that a fenced session does not take the connection from its successor. */
  async #owner(): Promise<string | undefined> {
    await this.#storage.transact('read', () => {});
    this.#sender.confirm();
    return this.#user?.id ?? this.#options.user;
  }

  async #admit(user: PublicUser, patterns: string | undefined): Promise<void> {
    await this.#options.onUser?.(user, true);
    const isKnown = user.id === this.#user?.id && user.name === this.#user.name;
    if (isKnown && patterns === this.#patterns) return;
    const storing = this.#storage.transact('strict', (it, head) =>
      writeHead(it, { ...head, user, patterns }),
    );
    // A full storage must still send, and the outbox reports it.
    await (isKnown ? storing.catch(() => {}) : storing);
    [this.#user, this.#patterns] = [user, patterns];
  }

  #connectionChanged(): void {
    const { connection } = this.#server.status;
    this.#broadcast(this.#status());
    if (connection === this.#connection) return;
    this.#connection = connection;
    for (const each of this.#whileOnline) each.stop();
    this.#delays.clear();
    this.#cache.renewStamps(connection === 'online');
    this.#cache.verified.clear();
    this.#rooms.connectionChanged();
    if (connection === 'online') for (const each of this.#whileOnline) each.start();
  }

  /** Copies go first, because the server can send them again. */
  #makeSpace(): void {
    if (!this.#cache.makeSpace()) this.#outbox.makeSpace();
  }

  #status(): ToFront {
    const { user: id } = this.#options;
    const problem = this.#outbox.problem ?? this.#cache.problem;
    const user = this.#user ?? (id === undefined ? undefined : { id });
    const storageProblem = problem && `the storage of rooms has failed: ${problem}`;
    const { status, welcome, lacksToken, failedAttempts } = this.#server;
    return {
      type: 'status',
      status: { ...status, user, storageProblem },
      version: LINK_VERSION,
      topics: welcome?.topics,
      versions: welcome?.versions,
      laterVersions: welcome?.laterVersions,
      patterns: this.#patterns,
      lacksToken,
      unverified: this.#recovery.unverified,
      roomsAtRisk: this.#recovery.roomsAtRisk,
      check: this.#recovery.progress,
      failedAttempts,
    };
  }

  #report({ errorName, reason }: Failure, room?: string): void {
    const [key, nowMs] = [`${room}|${errorName}`, this.#options.clock.monotonicMs()];
    const isRepeat = nowMs - (this.#reportedAtMs.get(key) ?? -Infinity) < REPORT_MS;
    if (isRepeat && errorName !== 'RecordsLost') return;
    if (this.#reportedAtMs.size >= REPORTS_MAX) this.#reportedAtMs.clear();
    this.#reportedAtMs.set(key, nowMs);
    this.#broadcast({ type: 'error', failure: { errorName, reason }, ...(room && { room }) });
  }

  #broadcast(message: ToFront): void {
    for (const { messages } of this.#fronts) messages.add(message);
  }
}
