/** One page's connection, from its first byte to its end: frames, the greeting, backpressure and the heartbeat. */
import type { Connection, ConnectionHandler } from '@odradek/ports';
import { MalformedFrame } from '@odradek/protocol/core';
import type { User } from '../../app/rules.ts';
import type { UserConnection } from '../../operator/user-report.ts';
import { FrameReader, InvalidFrame } from '../../wire/frames.ts';
import {
  HELLO_BYTES_MAX,
  PROTOCOL_VERSION,
  type AppIdentity,
  type EarlyMessage,
  type FromPage,
  type FromServer,
  type MessageOf,
  type PublicUser,
} from '../../wire/messages.ts';
import type { EndOfTurn, Identify, Identity, Origin } from './api.ts';
import { patternsOf } from './welcome-patterns.ts';
import { versionsOf } from './welcome-versions.ts';
import { identityOf } from '../log/lineage.ts';
import { writerKeyOf } from '../log/log-record.ts';
import type { RecheckOptions } from '../rechecks/api.ts';
import type { Account } from '../users/accounts.ts';
import { Allowance } from '../users/allowance.ts';
import { Changes, fraction, type MaybePromise } from '../waiting.ts';
import type { Writer } from '../log/writes/write.ts';
import { ALARM_STEP_MS, type Alarms, type Sleeper, type Slot } from './alarms.ts';
import { MESSAGE_BYTES_MAX, checkMessage } from './check-message.ts';
import { Output, type Outputs } from './output.ts';
import { PageLogin, type Bye, type LoginHost } from './page-login.ts';
import type { ServedRooms } from './page-rooms.ts';
import type { Page } from './page.ts';
import type { Services } from '../services.ts';
import type { SavedPage } from './saved-page.ts';

const HELLO_LIMITS = { messageBytes: HELLO_BYTES_MAX, bodyBytes: 0 };
const NO_BODY = /* @__PURE__ */ new Uint8Array(0);
/** A longer message counts as several requests, so that their rate also limits what is parsed. */
const BYTES_PER_REQUEST = 4096;
const NAME_LENGTH_MAX = 255;
const HELLO_TIMEOUT_MS = 10_000;
const HEARTBEAT_MS = 25_000;
/** While the page shows its presence somewhere. It is hidden after two heartbeats without an answer. */
const PRESENCE_HEARTBEAT_MS = 3000;
const SILENCE_MS_MAX = 60_000;

type Hello = MessageOf<FromPage, 'hello'>;
type Welcome = MessageOf<FromServer, 'welcome'>;
/** The fields of the welcome that differ from page to page. */
type Personal = 'type' | 'user' | 'member' | 'app' | 'nowMs' | 'highMs';

/** The other fields in JSON, from the comma in front of them to the closing brace. */
export function welcomeEndOf({ app, logs, pageLimits }: Services): string {
  const common: Omit<Welcome, Personal> = {
    rows: [...app.topics.values()].flatMap(({ name, keep }) => (keep === 'latest' ? name : [])),
    heartbeatMs: HEARTBEAT_MS,
    limits: pageLimits,
    verifies: true,
    withdraws: true,
    reviews: true,
    takesEarly: true,
    takesCopies: app.hasFiles || undefined,
    topics: [...app.topics.keys()],
    partitions: Array.from(app.topics.keys(), (topic) => logs.partitionCountOf(topic)),
    ...versionsOf(app),
    patterns: patternsOf(app),
  };
  return `,${JSON.stringify(common).slice(1)}`;
}

/** The server's list of its pages. */
export interface PageList {
  readonly services: Services;
  readonly outputs: Outputs;
  readonly ready: Promise<void>;
  readonly alarms: Alarms;
  /** For the frames of a page that has been welcomed. */
  readonly frameLimits: FrameReader['limits'];
  readonly welcomeEnd: string;
  /** When a page has last sent anything but a heartbeat. */
  usedMs: number;
  /** Undefined if the user has too many connections. */
  admit(page: PageConnection, userId: string, writer: Writer): Account | undefined;
  newMemberId(): string;
  roomsOf(page: PageConnection, writer: Writer): ServedRooms;
  remove(page: PageConnection): void;
}

/**
 * A server has many thousands of these, mostly idle. So the parts call its methods, and get no closures. Its times are whole
 * milliseconds, because V8 keeps a fraction in an object of its own.
 */
export class PageConnection implements ConnectionHandler, LoginHost, Page, Sleeper {
  readonly services: Services;
  readonly connection: Connection;
  readonly origin: Origin;
  readonly output: Output;
  readonly changes: Changes;
  /** False for a page of an earlier release, which ignores the message `restarted`. */
  hearsRestarts = true;
  /** Undefined until the page is admitted. So are the next four, which only its rooms use. */
  writer: Writer | undefined;
  account!: Account;
  allowance!: Allowance;
  memberId!: string;
  publicUser!: PublicUser;
  /** Undefined until the page has said hello. */
  login: PageLogin | undefined;
  rooms: ServedRooms | undefined;
  alarm: Slot | undefined;
  readonly #pages: PageList;
  readonly #identify: Identify;
  readonly #endOfTurn: EndOfTurn | undefined;
  readonly #frames = new FrameReader(HELLO_LIMITS);
  /** From the welcome on: what is left of the messages in the `hello`. */
  #early: EarlyMessage[] | undefined;
  readonly #connectedMs: number;
  #isPaused = false;
  #heardMs: number;
  /** Undefined until the page is admitted. */
  #recheckAtMs: number | undefined;

  constructor(
    pages: PageList,
    connection: Connection,
    identify: Identify,
    origin: Origin,
    endOfTurn: EndOfTurn | undefined,
  ) {
    const { clock } = (this.services = pages.services);
    this.#pages = pages;
    this.connection = connection;
    this.#identify = identify;
    this.#endOfTurn = endOfTurn;
    this.origin = origin;
    this.output = new Output(connection, pages.outputs);
    this.changes = new Changes(clock);
    this.#heardMs = Math.ceil(clock.monotonicMs());
    this.#connectedMs = clock.wallTimeMs();
    pages.alarms.set(this, HELLO_TIMEOUT_MS);
  }

  /** Whether another server has the page's socket, and so its heartbeat. */
  get isRelayed(): boolean {
    return typeof this.origin !== 'string';
  }

  /** Only for a page that has been welcomed. */
  describe(): UserConnection {
    const { writes } = this.rooms!;
    return {
      id: this.memberId,
      remoteAddress: this.connection.remoteAddress,
      connectedMs: this.#connectedMs,
      silentMs: Math.ceil(this.services.clock.monotonicMs()) - this.#heardMs,
      isSlow: this.output.isBlocked,
      writtenCount: writes?.writtenCount ?? 0,
      waitingCount: writes?.size ?? 0,
      waitingWrites: writes?.describe() ?? [],
      ...this.rooms!.describe(),
    };
  }

  onBytes(chunk: Uint8Array, isOwned: boolean): void {
    this.#heard();
    this.#frames.add(chunk, isOwned);
    if (!this.#isPaused) this.#readFrames();
  }

  onDrain(): void {
    this.#heard();
    this.output.isBlocked = false;
    this.changes.notify();
  }

  onClose(): void {
    if (!this.changes.isClosed && !this.isRelayed) this.services.counters.endings.add('Closed');
    this.release();
  }

  user(): MaybePromise<User> {
    return this.login!.user();
  }

  identify(token: string | undefined): MaybePromise<Identity | undefined> {
    const { origin, connection } = this;
    return this.#identify(token, typeof origin === 'string' ? origin : origin.request, connection);
  }

  onUserChanged(): void {
    this.rooms?.doubtViews(undefined);
  }

  /** Asks the rules again, for one room or all. It asks `authenticate` too, unless only a room is named. */
  recheck({ user, room }: RecheckOptions): void {
    if (user !== undefined) this.login?.checkIfUser(user);
    else if (room === undefined) this.login?.check();
    this.rooms?.recheck(room);
    this.rooms?.doubtViews(room);
  }

  /** Undefined unless the page is welcome and idle, and has been sent everything. */
  save(): SavedPage | undefined {
    this.output.flush();
    if (this.#isPaused || this.output.isBlocked || !this.#frames.isEmpty) return undefined;
    const [login, rooms] = [this.login?.save(), this.rooms?.save?.()];
    if (login === undefined || rooms === undefined) return undefined;
    const { publicUser: user, memberId: member, services } = this;
    const recheckAtMs =
      this.#recheckAtMs! - services.clock.monotonicMs() + services.clock.wallTimeMs();
    const isHidden = this.rooms!.presence?.isHidden ?? false;
    const saved = { user, member, writer: this.writer!.id, login, recheckAtMs, isHidden, rooms };
    const copies = services.files?.notices.tagsOf(this);
    return copies ? { ...saved, copies } : saved;
  }

  /** Takes the place of `hello`. Throws if the logs have changed. `resumeWatches` must follow. */
  resume(saved: SavedPage): void {
    const { app, clock } = this.services;
    const login = (this.login = new PageLogin(this, saved.login.token, saved.user.id));
    const leftMs = saved.recheckAtMs - clock.wallTimeMs();
    const isOld = !login.resume(saved.login) || leftMs <= 0;
    this.#admit(saved.writer, saved.user, saved.member)?.resume!(saved, isOld);
    this.#recheckIn(isOld ? app.limits.recheckIntervalMs : leftMs);
    this.#beatLater();
  }

  resumeWatches(saved: SavedPage): void {
    if (this.changes.isClosed) return;
    if (saved.copies) this.services.files?.notices.subscribe(this, saved.copies);
    this.rooms!.resumeWatches!(saved.rooms);
  }

  onAlarm(): void {
    if (this.login !== undefined) this.#beat();
    else this.end({ errorName: 'Unavailable', reason: 'the page has not said hello' });
  }

  end(bye: Bye): void {
    if (this.changes.isClosed) return;
    if (bye.app === undefined && !this.isRelayed) this.#noteEnd(bye);
    this.release();
    this.output.send({ type: 'bye', ...bye });
    this.output.flush();
    // A page that does not read would keep the connection and its buffers for ever.
    if (this.output.isBlocked) this.connection.destroy();
    else this.connection.close();
  }

  fail(error: unknown): void {
    const isOfPage = error instanceof InvalidFrame || error instanceof MalformedFrame;
    const { remoteAddress } = this.connection;
    this.services.warnings.warn('a message of a page cannot be served', {
      remoteAddress,
      error,
    });
    this.end(
      isOfPage
        ? { errorName: 'InvalidMessage', reason: error.message }
        : { errorName: 'Unavailable', reason: 'the server has failed' },
    );
  }

  /** Stops serving the page, and leaves its connection as it is. */
  release(): void {
    if (this.changes.isClosed) return;
    this.changes.close();
    this.#pages.alarms.clear(this);
    this.login?.close();
    this.rooms?.close();
    this.services.files?.notices.unsubscribe(this);
    this.#pages.remove(this);
  }

  /** Views take a scan, so by itself this evaluates them only if the user has changed. */
  #askAgain(): void {
    this.login?.check();
    this.rooms?.recheck(undefined);
  }

  #noteEnd(bye: Bye): void {
    const { counters, refusals } = this.services;
    counters.endings.add(bye.errorName);
    const isKnown = this.writer !== undefined || bye.errorName === 'TooManyConnections';
    const isRoutine = bye.errorName === 'Replaced' || (isKnown && bye.errorName === 'Unavailable');
    if (this.login === undefined || isRoutine) return;
    refusals.note(this.login.expectedId, { action: isKnown ? 'connect' : 'sign-in', ...bye });
  }

  #heard(): void {
    const nowMs = this.services.clock.monotonicMs();
    this.#heardMs = Math.ceil(nowMs);
    this.services.counters.noteTime(nowMs);
    const presence = this.rooms?.presence;
    if (presence?.isHidden && !this.changes.isClosed) presence.setHidden(false);
  }

  /** Serves the messages of the `hello` first. */
  #readFrames(): void {
    try {
      while ((this.#early !== undefined || !this.#frames.isEmpty) && !this.changes.isClosed) {
        const waitMs = this.rooms === undefined ? 0 : this.allowance.waitMs('requestsPerSecond');
        if (waitMs > 0 || this.#isBehind) return this.#pause(waitMs);
        if (this.#early !== undefined) {
          const message = this.#early.shift()!;
          if (this.#early.length === 0) this.#early = undefined;
          this.#handle(message, 0, NO_BODY);
          continue;
        }
        const frame = this.#frames.next();
        if (frame === undefined) return;
        this.#handle(checkMessage(frame.message), frame.messageBytes, frame.body);
      }
    } catch (error) {
      this.fail(error);
    }
  }

  /** Whether the page does not read the answers, or too many writes of its user wait. */
  get #isBehind(): boolean {
    return this.output.isBlocked || this.rooms?.hasTooManyWrites === true;
  }

  /** Stops reading while the page is above its rate, or behind. */
  #pause(waitMs: number): void {
    this.#isPaused = true;
    this.connection.pause();
    const changes = this.changes;
    (waitMs > 0 ? changes.pause(waitMs) : changes.until(() => !this.#isBehind)).then(
      () => {
        this.#isPaused = false;
        this.#heard();
        this.#readFrames();
        if (!this.#isPaused) this.connection.resume();
      },
      () => {},
    );
  }

  #handle(message: FromPage, messageBytes: number, body: Uint8Array): void {
    if (messageBytes > MESSAGE_BYTES_MAX && message.type !== 'follow' && message.type !== 'check')
      throw new InvalidFrame(`a message may have ${MESSAGE_BYTES_MAX} bytes`);
    if (message.type !== 'ping' && message.type !== 'pong') this.#pages.usedMs = this.#heardMs;
    if (message.type === 'hello' && this.login === undefined) return this.#hello(message);
    if (message.type === 'hello' || this.rooms === undefined)
      throw new InvalidFrame('a page says hello once, and then waits for the welcome');
    // Writes and signals have rates of their own.
    const isRequest = message.type !== 'write' && message.type !== 'signal';
    const bytes = messageBytes + (message.type === 'write' ? 0 : body.length);
    const count = Number(isRequest) + Math.floor(bytes / BYTES_PER_REQUEST);
    if (count > 0) this.allowance.take('requestsPerSecond', count);
    if (message.type === 'token') {
      this.login!.check(message.token);
      return this.rooms.onToken?.();
    }
    if (message.type === 'ping') return this.output.send({ type: 'pong' });
    if (message.type === 'pong') return this.rooms.onPong();
    if (message.type === 'copies')
      return this.services.files?.notices.subscribe(this, message.tags);
    const wasShown = this.rooms.presence?.isShown;
    this.rooms.handle(message, body);
    if (!wasShown && this.rooms.presence?.isShown) this.#beatLater();
  }

  #hello(hello: Hello): void {
    if (hello.version !== PROTOCOL_VERSION)
      throw new InvalidFrame(
        `the page speaks version ${hello.version}, and the server ${PROTOCOL_VERSION}`,
      );
    // The server that has the socket of a relayed page decides about it.
    this.hearsRestarts = hello.restarts === true || typeof this.origin !== 'string';
    this.login = new PageLogin(this, hello.token, hello.user);
    this.#signIn(hello).catch(() =>
      this.end({ errorName: 'Unavailable', reason: 'the server is not ready' }),
    );
  }

  async #signIn({ writer, asksApp, early }: Hello): Promise<void> {
    await this.#pages.ready;
    if (this.#endOfTurn !== undefined) await this.#endOfTurn();
    if (asksApp) {
      const reason = 'the page has only asked for the app';
      return this.end({ errorName: 'Unavailable', reason, app: this.#app() });
    }
    this.login!.check(undefined, true);
    const user = this.user();
    const { id, name } = user instanceof Promise ? await user : user;
    if (this.changes.isClosed) return;
    this.#welcome(writer, name == null ? { id } : { id, name: name.slice(0, NAME_LENGTH_MAX) });
    if (!early?.length) return;
    this.#early = [...early];
    if (!this.#isPaused) this.#readFrames();
  }

  /** Ends the connection if its user has too many. */
  #admit(writerId: string, publicUser: PublicUser, member?: string): ServedRooms | undefined {
    const { app, clock } = this.services;
    const key = writerKeyOf(publicUser.id, writerId);
    const writer = { id: writerId, key, mayBeRepeated: member !== undefined };
    const account = this.#pages.admit(this, publicUser.id, writer);
    if (account === undefined) {
      const reason = `a user may have ${app.limits.user.connections} connections`;
      return void this.end({ errorName: 'TooManyConnections', reason });
    }
    this.writer = writer;
    this.account = account;
    this.allowance = new Allowance(app.limits.connection, clock, account.allowance);
    this.memberId = member ?? this.#pages.newMemberId();
    this.publicUser = publicUser;
    this.output.writer = key;
    this.#frames.limits = this.#pages.frameLimits;
    return (this.rooms = this.#pages.roomsOf(this, writer));
  }

  #welcome(writerId: string, user: PublicUser): void {
    const { app, random } = this.services;
    const member = typeof this.origin === 'string' ? undefined : this.origin.member;
    if (this.#admit(writerId, user, member) === undefined) return;
    // Pages that have connected together are not checked or pinged together.
    const share = 1 - fraction(random) / 2;
    this.#recheckIn(app.limits.recheckIntervalMs * share);
    this.#beatLater(HEARTBEAT_MS * share);
    const personal: Pick<Welcome, Personal> = {
      type: 'welcome',
      user,
      member: this.memberId,
      app: this.#app(),
      nowMs: this.services.clock.wallTimeMs(),
      highMs: this.output.newBoundMs(),
    };
    this.output.send(JSON.stringify(personal).slice(0, -1) + this.#pages.welcomeEnd);
  }

  #recheckIn(delayMs: number): void {
    this.#recheckAtMs = Math.floor(this.services.clock.monotonicMs() + delayMs);
  }

  #app(): AppIdentity {
    const { app, clock, logs } = this.services;
    return identityOf(logs.lineage, app.environment, clock.wallTimeMs());
  }

  #beatLater(usualMs = HEARTBEAT_MS): void {
    const { clock } = this.services;
    const intervalMs = this.rooms?.presence?.isShown ? PRESENCE_HEARTBEAT_MS : usualMs;
    const recheckMs = (this.#recheckAtMs ?? Infinity) - clock.monotonicMs();
    const delayMs = Math.max(0, Math.min(intervalMs, recheckMs));
    if (!this.changes.isClosed) this.#pages.alarms.set(this, delayMs);
  }

  #beat(): void {
    const { app, clock } = this.services;
    const nowMs = clock.monotonicMs();
    const silentMs = this.isRelayed ? 0 : nowMs - this.#heardMs;
    if (silentMs > SILENCE_MS_MAX) {
      this.services.counters.endings.add('Silent');
      this.release();
      return this.connection.destroy();
    }
    const presence = this.rooms?.presence;
    if (presence?.isShown && silentMs > 2 * PRESENCE_HEARTBEAT_MS) presence.setHidden(true);
    // Messages in both directions have the effect of a ping and its answer.
    const quietMs = Math.max(silentMs, nowMs - (this.output.sentMs ?? -Infinity));
    const isBusy = quietMs < HEARTBEAT_MS / 2 && !presence?.isShown;
    if (!isBusy && !this.isRelayed && this.rooms !== undefined && !this.output.isBlocked)
      this.output.send({ type: 'ping' });
    this.rooms?.onBeat?.();
    if (nowMs + ALARM_STEP_MS + 1 >= (this.#recheckAtMs ?? Infinity)) {
      this.#recheckIn(app.limits.recheckIntervalMs);
      this.#askAgain();
    }
    this.#beatLater(isBusy ? HEARTBEAT_MS - quietMs : HEARTBEAT_MS);
  }
}
