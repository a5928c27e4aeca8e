/**
 * The per-connection state that AMQP 0-9-1 and AMQP 1.0 have in common: the logged-in user, the timers, and whether the
 * connection is closing.
 */
import type { Logger, TimerHandle } from '@odradek/ports';
import { utf8Encode } from '@odradek/protocol';
import type { Conversion } from '../conversions.ts';
import { AmqpError } from '../errors.ts';
import { CLOSE_TIMEOUT_MS, COST_BYTES, HANDSHAKE_TIMEOUT_MS, LINKS_MAX } from '../limits.ts';
import type { Services } from '../services.ts';
import type { Lease, User } from '../store/clients.ts';
import type { Owner } from '../store/definitions.ts';
import type { Caller } from '../store/queue-catalog.ts';
import { prefixOfHost } from '../store/virtual-hosts.ts';
import { Allowance } from './allowance.ts';
import type { Input } from './input.ts';
import type { LoginExchange, LoginStep, Logins } from './logins.ts';
import { OutgoingLine } from './outgoing-line.ts';
import type { Socket } from './socket.ts';

/** The side of a connection that speaks one version of AMQP. */
export interface Protocol {
  /** Handles the next frame. Returns false if it is not complete. Throws AmqpError if it breaks the protocol. */
  read(input: Input): boolean;
  /** Tells the client why the connection ends, as far as the protocol allows that now. */
  fail(error: AmqpError): void;
  /** The connection has ended. Resolves when its commands are done, and its messages are back in their queues. */
  release(): Promise<void>;
}

/** Stored messages count with this many more bytes, so that empty messages also lead to backpressure. */
const MESSAGE_OVERHEAD_BYTES = 256;

const LOGIN_ENDED = 'the login has expired: connect again';

type LoginTerm = Pick<Extract<LoginStep, { kind: 'authenticated' }>, 'lifetimeMs' | 'hasEnded'>;

export class Peer implements Caller {
  readonly services: Services;
  readonly socket: Socket;
  readonly logins: Logins;
  readonly logger: Logger;
  readonly owner: Owner;
  /** For messages that are partly received or partly sent, and for open transactions. */
  readonly incomplete: Allowance;
  /** For channels, sessions, consumers and links. */
  readonly state: Allowance;
  readonly outgoing: OutgoingLine;
  protocol: Protocol | undefined;
  virtualHost = '/';
  /**
   * In RabbitMQ, basic.qos leaves running consumers alone, and most clients rely on that. Celery's client expects it only
   * of a server with that name, and of others that it changes them, as the standard says.
   */
  changesPrefetch = false;
  #lease: Lease | undefined;
  #timer: TimerHandle | undefined;
  #loginEndsMs: number | undefined;
  #hasLoginEnded: (() => boolean) | undefined;
  #linkCount = 0;
  #storingCount = 0;
  #whenStored: (() => void)[] = [];
  #isFailed = false;
  #isReleased = false;

  constructor(services: Services, socket: Socket, logins: Logins, logger: Logger, number: number) {
    this.services = services;
    this.socket = socket;
    this.logins = logins;
    this.logger = logger;
    this.incomplete = new Allowance(services.pools.incomplete);
    this.state = new Allowance(services.pools.state);
    this.outgoing = new OutgoingLine(services.conversions, socket);
    this.owner = { server: services.servers.run, connection: number, isListed: true };
    this.#failAfter(
      HANDSHAKE_TIMEOUT_MS,
      'not-allowed',
      'the client has not opened the connection in time',
    );
  }

  get lease(): Lease {
    if (this.#lease === undefined) throw new AmqpError('access-refused', 'log in first');
    return this.#lease;
  }

  /** Returns undefined if the server does not offer the mechanism. */
  beginLogin(mechanism: string): LoginExchange | undefined {
    const { logins } = this;
    return logins.mechanisms.includes(mechanism) ? logins.begin(mechanism) : undefined;
  }

  loggedIn(user: User, { lifetimeMs, hasEnded }: LoginTerm = {}): void {
    if (this.#isReleased) return;
    this.#leaseAs(user);
    this.#loginEndsMs =
      lifetimeMs === undefined ? undefined : this.services.clock.monotonicMs() + lifetimeMs;
    this.#hasLoginEnded = hasEnded;
  }

  /** Logs the user in again, with a new password or token. Throws AmqpError if that is refused. */
  async renewLogin(secret: Uint8Array): Promise<void> {
    const { user } = this.lease;
    const token = Uint8Array.from([...utf8Encode(`\0${user.name}\0`), ...secret]);
    const step = await this.beginLogin('PLAIN')?.next(token);
    if (step?.kind !== 'authenticated' || step.user.name !== user.name)
      throw new AmqpError('not-allowed', `the new secret is not one of the user ${user.name}`);
    // Another password means another Kafka client, whose messages must not overtake.
    if (step.user.password !== user.password) await this.allStored();
    this.loggedIn(step.user, step);
    this.opened();
  }

  /** Call this after the login. Resolves when the server is ready for the connection's commands. */
  async enter(virtualHost: string): Promise<void> {
    const { definitions, servers } = this.services;
    this.virtualHost = virtualHost || '/';
    if (!this.#isReleased) this.#leaseAs(this.lease.user);
    await Promise.all([definitions.open(), servers.join()]);
  }

  /** Lets the client close the socket first. Some report an error if the server does, even after a clean close. */
  awaitEnd(): void {
    this.#isFailed = true;
    this.#setTimer(CLOSE_TIMEOUT_MS, () => this.socket.end());
  }

  /** Ends the connection if its login has ended. The timer for this can fire after the next message has arrived. */
  checkLogin(): void {
    if (!this.#isFailed && this.#hasLoginEnded?.() === true)
      this.fail(new AmqpError('forced', LOGIN_ENDED));
  }

  opened(): void {
    if (this.#isFailed) return;
    const leftMs = this.#loginEndsMs && this.#loginEndsMs - this.services.clock.monotonicMs();
    this.#failAfter(leftMs && Math.max(0, leftMs), 'forced', LOGIN_ENDED);
  }

  /** Counts a new consumer or link, which keeps `bytes` in memory. The result ends that. Throws AmqpError at a limit. */
  addLink(bytes: number): () => void {
    if (this.#linkCount === LINKS_MAX)
      throw new AmqpError(
        'limit-exceeded',
        `a connection may have ${LINKS_MAX} consumers or links`,
      );
    this.state.take(COST_BYTES.link + bytes);
    this.#linkCount += 1;
    return () => {
      this.state.give(COST_BYTES.link + bytes);
      this.#linkCount -= 1;
    };
  }

  /** Converts a message of the client. Later messages must wait if the result is a promise, to keep their order. */
  convertIncoming<T, R>(conversion: Conversion<T, R>): R | Promise<R> {
    const result = this.services.conversions.run(this, conversion);
    if (!(result instanceof Promise)) return result;
    this.socket.countUnstored(conversion.sizeBytes);
    return result.finally(() => this.socket.countUnstored(-conversion.sizeBytes));
  }

  /** Counts a message until it is stored. `then` gets the result, or the error. */
  whileStoring(
    stored: Promise<boolean>,
    sizeBytes: number,
    then: (result: boolean | Error) => void,
  ): void {
    const bytes = sizeBytes + MESSAGE_OVERHEAD_BYTES;
    this.#storingCount += 1;
    this.socket.countUnstored(bytes);
    const done = (result: boolean | Error): void => {
      this.socket.countUnstored(-bytes);
      then(result);
      if (--this.#storingCount === 0) for (const resume of this.#whenStored.splice(0)) resume();
    };
    stored.then(done, done);
  }

  /** Resolves when the connection has no message that waits to be stored. */
  allStored(): Promise<void> {
    if (this.#storingCount === 0) return Promise.resolve();
    return new Promise((resolve) => this.#whenStored.push(resolve));
  }

  /** Ends the connection because of an error. The client has a short time to confirm the end. */
  fail(error: AmqpError): void {
    if (this.#isFailed || this.#isReleased) return;
    this.#isFailed = true;
    const level = error.kind === 'internal' ? 'error' : error.kind === 'forced' ? 'info' : 'warn';
    this.logger[level](`connection closed: ${error.message}`, level === 'error' ? { error } : {});
    this.#setTimer(CLOSE_TIMEOUT_MS, () => this.socket.end());
    if (this.protocol === undefined) this.socket.end();
    else this.protocol.fail(error);
  }

  /** Call this once, when the connection has ended. */
  async release(): Promise<void> {
    this.#isReleased = true;
    this.#setTimer(undefined, () => {});
    this.socket.end();
    try {
      await this.protocol?.release();
    } finally {
      this.incomplete.close();
      this.state.close();
    }
    await this.allStored();
    await this.services.upkeep.connectionEnded(this.owner.connection);
    this.#lease?.release();
  }

  #leaseAs(user: User): void {
    const former = this.#lease;
    this.#lease = this.services.clients.lease(user, prefixOfHost(this.virtualHost));
    former?.release();
  }

  #failAfter(delayMs: number | undefined, kind: AmqpError['kind'], message: string): void {
    this.#setTimer(delayMs, () => this.fail(new AmqpError(kind, message)));
  }

  #setTimer(delayMs: number | undefined, callback: () => void): void {
    const { clock } = this.services;
    if (this.#timer !== undefined) clock.clearTimeout(this.#timer);
    const isWanted = delayMs !== undefined && !this.#isReleased;
    this.#timer = isWanted ? clock.setTimeout(callback, delayMs) : undefined;
  }
}

/** The properties with which the server introduces itself. */
export const SERVER_PROPERTIES = {
  product: 'Odradek',
  // RabbitMQ's clients choose their features by this number. It names the RabbitMQ whose behaviour the server follows.
  version: '4.0.0',
} as const;
