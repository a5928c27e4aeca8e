/**
 * Logs the client in to a broker when a connection is opened. If the session has a time limit, the client logs in again
 * before the session ends (KIP-368). During a login, Apache Kafka accepts only the requests of the login itself. So the
 * client holds back all other requests until the login is complete.
 */
import type { TimerHandle } from '@odradek/ports';
import { ClientError, ConnectionLost, RequestTimedOut, asError } from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';
import { authenticate } from './authenticate.ts';
import type { AskBroker } from './authenticate.ts';
import type { SaslOptions } from './options.ts';

/** The connection that is logged in. */
export interface LoginConnection {
  /** "host:port" */
  readonly address: string;
  readonly ask: AskBroker;
  /** Ends the connection. */
  readonly fail: (error: ClientError) => void;
}

/**
 * The part of a session after which the client authenticates again. Up to a tenth is added at random, so that the
 * connections of a client do not log in at the same moment. Kafka's clients use the same values.
 */
const RENEW_AFTER = 0.85;
const RENEW_JITTER = 0.1;
const WAITING_REQUESTS_MAX = 1000;

export class Login {
  readonly #host: ClientHost;
  readonly #sasl: SaslOptions;
  readonly #connection: LoginConnection;
  /** Requests that wait for the login. Undefined at all other times. */
  #waiting: (() => void)[] | undefined;
  #timer: TimerHandle | undefined;
  #isStopped = false;

  /** Rejects with AuthenticationFailed when the broker rejects the login. */
  static async begin(
    host: ClientHost,
    sasl: SaslOptions,
    connection: LoginConnection,
  ): Promise<Login> {
    const login = new Login(host, sasl, connection);
    await login.#authenticate();
    return login;
  }

  private constructor(host: ClientHost, sasl: SaslOptions, connection: LoginConnection) {
    this.#host = host;
    this.#sasl = sasl;
    this.#connection = connection;
  }

  /** Whether requests have to `wait`. */
  get isBusy(): boolean {
    return this.#waiting !== undefined;
  }

  wait(): Promise<void> {
    return new Promise((resolve, reject) => {
      const waiting = this.#waiting ?? [];
      if (waiting.length < WAITING_REQUESTS_MAX) waiting.push(resolve);
      else
        reject(
          new RequestTimedOut(
            `${WAITING_REQUESTS_MAX} requests wait until ${this.#connection.address} has authenticated this client again`,
          ),
        );
    });
  }

  /** Call this when the connection has ended. */
  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== undefined) this.#host.clock.clearTimeout(this.#timer);
    this.#release();
  }

  async #authenticate(): Promise<void> {
    const { address, ask } = this.#connection;
    const { clock, random } = this.#host;
    const lifetimeMs = await authenticate(this.#host, this.#sasl, address, ask);
    if (lifetimeMs === 0 || this.#isStopped) return;
    const { renewBeforeMs } = this.#sasl;
    const part = RENEW_AFTER + (RENEW_JITTER * random.uint32()) / 2 ** 32;
    const renewAfterMs =
      renewBeforeMs === undefined
        ? lifetimeMs * part
        : Math.max(lifetimeMs - renewBeforeMs, lifetimeMs / 2);
    this.#timer = clock.setTimeout(() => void this.#renew(), renewAfterMs);
  }

  async #renew(): Promise<void> {
    this.#waiting = [];
    try {
      await this.#authenticate();
      this.#release();
    } catch (cause) {
      const { address, fail } = this.#connection;
      const { message } = asError(cause);
      fail(
        cause instanceof ClientError
          ? cause
          : new ConnectionLost(message, { cause, broker: address }),
      );
    }
  }

  #release(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    for (const resume of waiting) resume();
  }
}
