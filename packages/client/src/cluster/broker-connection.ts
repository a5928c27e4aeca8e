/**
 * Sends requests to one broker over one connection. First the client and the broker agree on the versions of the APIs
 * (KIP-35, KIP-511). Then the client sends each request immediately, without waiting for earlier responses. The broker
 * answers in the order of the requests, as Kafka's protocol requires.
 */
import { loadLogin } from '#sasl';
import type { Connection, ConnectionHandler, Endpoint, TimerHandle } from '@odradek/ports';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import {
  ErrorCode,
  FrameReader,
  correlationIdOf,
  decodeResponse,
  encodeRequest,
} from '@odradek/protocol/core';
import type { ApiVersionsResponse, Message } from '@odradek/protocol';
import { SASL_OPTIONS } from '../sasl/option-table.ts';
import { CLIENT_SOFTWARE, apiVersionsApi } from './api.ts';
import type { Api } from './api.ts';
import {
  ClientClosed,
  ConnectionLost,
  ProtocolViolation,
  RequestTimedOut,
  UnsupportedApi,
  asError,
  formatEndpoint,
} from '../errors/errors.ts';
import type { ClientError, ClientErrorOptions } from '../errors/errors.ts';
import type { ClientHost } from '../host.ts';
import type { Login } from '../sasl/login.ts';
import type { SaslOptions } from '../sasl/options.ts';

/**
 * The response to Fetch can exceed the requested size by one batch. By default, a batch has at most 100 MiB, because
 * Kafka accepts no larger request.
 */
const RESPONSE_BYTES_MAX = 128 * 1024 * 1024;
/**
 * How many requests may wait while the transport accepts no data. The producer and the consumer have far lower limits.
 */
const QUEUED_REQUESTS_MAX = 1000;
const CORRELATION_ID_MAX = 2 ** 31 - 1;
/** A response that takes longer than this to arrive shows that the link is slow. */
const SLOW_MS = 1000;
/** A slow transfer on another connection excuses silence for this many timeouts. This connection may be dead, too. */
const EXCUSED_TIMEOUTS_MAX = 10;
const UNUSED_MS = 10_000;
const PRODUCE_KEY = 0;

/** What the connections of a client know about the link that they share. */
interface Traffic {
  /** When a slow transfer last made progress. Other requests and responses may wait behind it. */
  slowMs: number;
}

/** A broker asks the client to wait, because the client is over a quota. */
export interface Throttle {
  /** "host:port" */
  readonly broker: string;
  readonly throttleTimeMs: number;
}

export interface ConnectionOptions {
  readonly clientId: string;
  readonly requestTimeoutMs: number;
  /** Undefined for brokers that do not require authentication. */
  readonly sasl?: SaslOptions | undefined;
  /** Shared by the connections that use the same link. See `Cluster.traffic`. */
  readonly traffic?: { slowMs: number };
  readonly onThrottle?: (throttle: Throttle) => void;
}

const CONNECTION_OPTIONS: OptionTable<ConnectionOptions> = {
  clientId: 'string',
  requestTimeoutMs: 'number',
  sasl: SASL_OPTIONS,
  traffic: 'object',
  onThrottle: 'function',
};

interface Pending {
  readonly settle: (bytes: Uint8Array) => void;
  readonly reject: (error: Error) => void;
  timer: TimerHandle;
  /** Returns true if another response to the same request follows. */
  readonly isPart: ((bytes: Uint8Array) => boolean) | undefined;
}

type VersionRange = readonly [min: number, max: number];

/**
 * A connection to one broker, for programs that send Kafka requests themselves. `Cluster` opens one when it is needed.
 */
export class BrokerConnection {
  readonly endpoint: Endpoint;
  /** Until this time on the monotonic clock, the connection sends nothing, because of a quota (KIP-219). */
  throttledUntilMs: number = -Infinity;
  #throttling: TimerHandle | undefined;
  readonly #host: ClientHost;
  readonly #options: ConnectionOptions;
  readonly #connection: Connection;
  /** By correlation id, in the order of the requests. */
  readonly #pending = new Map<number, Pending>();
  readonly #ranges = new Map<number, VersionRange>();
  /** Encoded requests, in order, while the transport or the broker asks to wait. */
  #queued: (readonly Uint8Array[])[] = [];
  #isCongested = false;
  #hasProduced = false;
  /** Undefined without the option `sasl`. */
  #login: Login | undefined;
  #lostListeners: ((reason: Error) => void)[] = [];
  #nextCorrelationId = 0;
  #failure: Error | undefined;
  readonly #traffic: Traffic;
  /** When bytes last arrived, or were seen to leave. */
  #progressMs = -Infinity;
  /** The bytes that the transport had not sent yet at the last look. */
  #unsentBytes = 0;

  /**
   * Dials, asks the broker for the versions that it supports, and authenticates. Rejects with `ConnectionLost`,
   * `RequestTimedOut`, `ProtocolViolation` or `AuthenticationFailed`.
   */
  static async open(
    host: ClientHost,
    endpoint: Endpoint,
    options: ConnectionOptions,
  ): Promise<BrokerConnection> {
    checkOptions('BrokerConnection.open', options, CONNECTION_OPTIONS);
    const connection = await host.dial(endpoint).catch((cause: unknown) => {
      const reason = asError(cause).message;
      throw new ConnectionLost(reason, { cause, broker: formatEndpoint(endpoint) });
    });
    const broker = new BrokerConnection(host, endpoint, options, connection);
    try {
      await broker.#agreeOnVersions();
      if (options.sasl !== undefined) await broker.#logIn(options.sasl);
    } catch (error) {
      broker.close();
      throw error;
    }
    return broker;
  }

  private constructor(
    host: ClientHost,
    endpoint: Endpoint,
    options: ConnectionOptions,
    connection: Connection,
  ) {
    this.endpoint = endpoint;
    this.#host = host;
    this.#options = options;
    this.#connection = connection;
    this.#traffic = options.traffic ?? { slowMs: -Infinity };
    connection.start(this.#handler());
  }

  /** Calls `listener` once, when the connection is closed or has failed; immediately if that has happened already. */
  onLost(listener: (reason: Error) => void): void {
    if (this.#failure !== undefined) listener(this.#failure);
    else this.#lostListeners.push(listener);
  }

  get #address(): string {
    return formatEndpoint(this.endpoint);
  }

  /** Whether the connection can still be used. */
  get isOpen(): boolean {
    return this.#failure === undefined;
  }

  /**
   * The version in which an API is used: the highest that both sides support. Throws `UnsupportedApi` when there is
   * none.
   */
  versionOf<In, Out>(api: Api<In, Out>): number {
    const { info } = api.request;
    const range = this.#ranges.get(info.key ?? -1);
    this.#hasProduced ||= info.key === PRODUCE_KEY;
    const name = info.name.replace(/Request$/, '');
    if (range === undefined) throw new UnsupportedApi(`${this.#address} does not support ${name}`);
    const version = Math.min(api.maxVersion, range[1]);
    if (version < Math.max(info.versions[0], range[0])) {
      throw new UnsupportedApi(
        `${this.#address} supports ${name} in versions ${range[0]} to ${range[1]}, this client in versions ${info.versions[0]} to ${api.maxVersion}`,
      );
    }
    return version;
  }

  /**
   * Sends a request and resolves with its response. Rejects with `RequestTimedOut` after `timeoutMs` without
   * progress, which also closes the connection.
   *
   * As an extension of Kafka's protocol, a Fetch request can ask an Odradek broker for several responses
   * (`answerPartsMs`). To receive them, pass `onPart`, which is called with each response. Your function must return
   * true if a further response will follow. When it returns false, `request` resolves with that last response.
   */
  async request<In, Out>(
    api: Api<In, Out>,
    body: NoInfer<In>,
    timeoutMs = this.#options.requestTimeoutMs,
    onPart?: (response: Out) => boolean,
  ): Promise<Out> {
    const version = this.versionOf(api);
    if (this.#login?.isBusy) await this.#login.wait();
    const bodyOf = (bytes: Uint8Array): Out => {
      const response = decodeResponse(api.response, version, bytes).body;
      this.#throttle((response as Partial<Throttle>).throttleTimeMs);
      return response;
    };
    return bodyOf(
      await this.#exchange(
        api.request,
        version,
        body,
        timeoutMs,
        onPart && ((bytes) => onPart(bodyOf(bytes))),
      ),
    );
  }

  /** Sends a request that the broker does not answer: Produce with acks=0. */
  tell<In>(api: Api<In, unknown>, body: NoInfer<In>): void {
    if (this.#failure !== undefined) throw this.#failure;
    const version = this.versionOf(api);
    if (this.#login?.isBusy) {
      // If the connection is lost meanwhile, so is the request.
      this.#login.wait().then(
        () => this.isOpen && this.tell(api, body),
        () => {},
      );
      return;
    }
    const identity = { correlationId: this.#takeCorrelationId(), clientId: this.#options.clientId };
    this.#write(encodeRequest(api.request, version, identity, body));
  }

  /** Closes the connection. Requests that wait for a response reject with `ClientClosed`. */
  close(): void {
    this.#fail(new ClientClosed(`the connection to ${this.#address} was closed`));
    this.#connection.close();
  }

  /**
   * Closes the connection if it has been unused for ten seconds, as a broker does after ten minutes. A connection that
   * has carried records to the broker stays open, so that the next record need not wait for a new one.
   */
  closeIfUnused(): void {
    const unusedMs = this.#host.clock.monotonicMs() - this.#progressMs;
    if (this.#hasProduced || this.#pending.size > 0 || unusedMs < UNUSED_MS) return;
    this.#fail(new ConnectionLost(`${this.#address} was not used`));
    this.#connection.close();
  }

  async #logIn(sasl: SaslOptions): Promise<void> {
    const Login = await loadLogin();
    this.#login = await Login.begin(this.#host, sasl, {
      address: this.#address,
      ask: async (api, body) => {
        const version = this.versionOf(api);
        const timeoutMs = sasl.timeoutMs ?? this.#options.requestTimeoutMs;
        const bytes = await this.#exchange(api.request, version, body, timeoutMs);
        return decodeResponse(api.response, version, bytes).body;
      },
      fail: (error) => {
        this.#fail(error);
        this.#connection.destroy();
      },
    });
  }

  async #agreeOnVersions(): Promise<void> {
    const { apiKeys } = await this.#askVersions(apiVersionsApi.maxVersion);
    for (const { apiKey, minVersion, maxVersion } of apiKeys)
      this.#ranges.set(apiKey, [minVersion, maxVersion]);
  }

  /**
   * A broker that does not know this version of ApiVersions answers in version 0 and names the versions that it
   * supports.
   */
  async #askVersions(version: number): Promise<ApiVersionsResponse> {
    const { request, response } = apiVersionsApi;
    const bytes = await this.#exchange(
      request,
      version,
      CLIENT_SOFTWARE,
      this.#options.requestTimeoutMs,
    );
    const errorCode = new DataView(bytes.buffer, bytes.byteOffset).getInt16(4);
    if (errorCode === ErrorCode.NONE) return decodeResponse(response, version, bytes).body;
    if (version === 0)
      throw new ProtocolViolation(`${this.#address}: ApiVersions failed with error ${errorCode}`);
    const known =
      errorCode === ErrorCode.UNSUPPORTED_VERSION
        ? decodeResponse(response, 0, bytes).body.apiKeys
        : [];
    const highest = known.find(({ apiKey }) => apiKey === request.info.key)?.maxVersion ?? 0;
    return this.#askVersions(Math.min(version - 1, highest));
  }

  #exchange<In>(
    request: Message<unknown, In>,
    version: number,
    body: NoInfer<In>,
    timeoutMs: number,
    isPart?: (bytes: Uint8Array) => boolean,
  ): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) {
        reject(this.#failure);
        return;
      }
      if (this.#queued.length >= QUEUED_REQUESTS_MAX)
        throw new RequestTimedOut(`${this.#address} accepts no data`, this.#about());
      const correlationId = this.#takeCorrelationId();
      const apiName = request.info.name.replace(/Request$/, '');
      // Encode first: a request that cannot be encoded must not be left in #pending.
      const chunks = encodeRequest(
        request,
        version,
        { correlationId, clientId: this.#options.clientId },
        body,
      );
      const { clock } = this.#host;
      const excusedUntilMs = clock.monotonicMs() + EXCUSED_TIMEOUTS_MAX * timeoutMs;
      const check = (): void => {
        const leftMs = this.#lastProgressMs(excusedUntilMs) + timeoutMs - clock.monotonicMs();
        if (leftMs > 0) pending.timer = clock.setTimeout(check, leftMs);
        else this.#giveUp(apiName, timeoutMs);
      };
      const timer = clock.setTimeout(check, timeoutMs);
      const pending: Pending = { settle: resolve, reject, timer, isPart };
      this.#pending.set(correlationId, pending);
      this.#write(chunks);
    });
  }

  #write(chunks: readonly Uint8Array[]): void {
    if (this.#isCongested || this.#throttling !== undefined) this.#queued.push(chunks);
    else this.#isCongested = !this.#connection.send(chunks);
    this.#unsentBytes = this.#connection.bufferedBytes;
  }

  #lastProgressMs(excusedUntilMs: number): number {
    const { bufferedBytes } = this.#connection;
    // An empty buffer proves nothing, because the kernel also takes bytes for a dead connection.
    if (bufferedBytes > 0 && bufferedBytes < this.#unsentBytes)
      this.#progressMs = this.#traffic.slowMs = this.#host.clock.monotonicMs();
    this.#unsentBytes = bufferedBytes;
    return Math.max(
      this.#progressMs,
      this.throttledUntilMs,
      Math.min(this.#traffic.slowMs, excusedUntilMs),
    );
  }

  #throttle(throttleTimeMs = 0): void {
    if (throttleTimeMs <= 0 || !this.isOpen) return;
    const { clock } = this.#host;
    const untilMs = clock.monotonicMs() + throttleTimeMs;
    if (untilMs <= this.throttledUntilMs) return;
    this.throttledUntilMs = untilMs;
    this.#stopThrottling();
    this.#throttling = clock.setTimeout(() => {
      this.#throttling = undefined;
      this.#writeQueued();
    }, throttleTimeMs);
    this.#options.onThrottle?.({ broker: this.#address, throttleTimeMs });
  }

  #stopThrottling(): void {
    if (this.#throttling !== undefined) this.#host.clock.clearTimeout(this.#throttling);
  }

  #writeQueued(): void {
    const waiting = this.#queued;
    this.#queued = [];
    for (const chunks of waiting) this.#write(chunks);
  }

  #about(cause?: unknown): ClientErrorOptions {
    return { broker: this.#address, ...(cause !== undefined && { cause }) };
  }

  #takeCorrelationId(): number {
    const id = this.#nextCorrelationId;
    this.#nextCorrelationId = id === CORRELATION_ID_MAX ? 0 : id + 1;
    return id;
  }

  #handler(): ConnectionHandler {
    const frames = new FrameReader({
      frameBytesMax: RESPONSE_BYTES_MAX,
      onFrame: (bytes, owned) => this.#receive(owned ? bytes : bytes.slice()),
    });
    let frameBeganMs = 0;
    return {
      onBytes: (chunk, owned) => {
        const nowMs = (this.#progressMs = this.#host.clock.monotonicMs());
        if (frames.bufferedBytes === 0) frameBeganMs = nowMs;
        // An empty WebSocket message is the broker's receipt for a part of a slow request.
        if (chunk.length === 0 || nowMs - frameBeganMs > SLOW_MS) this.#traffic.slowMs = nowMs;
        try {
          frames.push(chunk, owned);
        } catch (cause) {
          this.#fail(
            new ProtocolViolation(
              `${this.#address} sent no Kafka response${guessProtocol(chunk)}`,
              this.#about(cause),
            ),
          );
          this.#connection.destroy();
        }
      },
      onDrain: () => {
        this.#isCongested = false;
        this.#writeQueued();
      },
      onClose: (cause) =>
        this.#fail(
          new ConnectionLost(`${this.#address} closed the connection`, this.#about(cause)),
        ),
    };
  }

  #receive(bytes: Uint8Array): void {
    const correlationId = correlationIdOf(bytes);
    const [expected] = this.#pending.keys();
    const pending = this.#pending.get(correlationId);
    if (pending === undefined || correlationId !== expected)
      throw new ProtocolViolation(
        `response ${correlationId} arrived, ${expected ?? 'none'} was expected`,
      );
    if (pending.isPart?.(bytes)) return;
    this.#pending.delete(correlationId);
    this.#host.clock.clearTimeout(pending.timer);
    pending.settle(bytes);
  }

  /**
   * Closes the connection, because a response did not come in time. Otherwise all later requests would have to wait for
   * this response, too.
   */
  #giveUp(apiName: string, timeoutMs: number): void {
    this.#fail(
      new RequestTimedOut(
        `${this.#address} did not answer ${apiName} within ${timeoutMs} ms`,
        this.#about(),
      ),
    );
    this.#connection.destroy();
  }

  /** Marks the connection as lost, and rejects the requests that wait for a response. Later reasons are ignored. */
  #fail(failure: ClientError): void {
    if (this.#failure !== undefined) return;
    this.#failure = failure;
    for (const { timer, reject } of this.#pending.values()) {
      this.#host.clock.clearTimeout(timer);
      reject(failure);
    }
    this.#pending.clear();
    this.#queued = [];
    this.#stopThrottling();
    this.#login?.stop();
    const listeners = this.#lostListeners;
    this.#lostListeners = [];
    for (const listener of listeners) listener(failure);
  }
}

/** Recognises other protocols by their first bytes, for a client that has the wrong port. */
function guessProtocol(chunk: Uint8Array): string {
  const [first, second, third, fourth] = chunk;
  if (first === 0x48 && second === 0x54 && third === 0x54 && fourth === 0x50)
    return ' but HTTP: use the port of the Kafka listener, or WebSocket';
  if (first === 0x15 && second === 0x03) return ' but TLS: encrypt the connection';
  return ': is this a broker?';
}
