/**
 * Connects a producer, consumer or admin client of the KafkaJS API to the cluster. As in KafkaJS, each client has its
 * own connections. They are held in a `Cluster` object, which `connect` creates and `disconnect` closes.
 */
import type { Dial, Endpoint } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { ApiKey } from '@odradek/protocol';
import { parseBrokers } from '../bus/bus.ts';
import { Cluster } from '../cluster/cluster.ts';
import { formatEndpoint } from '../errors/errors.ts';
import { withRetries } from '../errors/retry.ts';
import { AbortSource } from '../support/abort-source.ts';
import { KafkaJSConnectionError, KafkaJSNonRetriableError } from './errors.ts';
import { afterCall, afterRetries } from './error-mapping.ts';
import type { Emitter } from './events.ts';
import type { KafkaJSHost } from './host.ts';
import { likeDefault } from './loose-values.ts';
import { observeDial } from './network-events.ts';
import type { RetryPlan } from './retry-plan.ts';
import { saslOptionsOf } from './sasl.ts';
import type { KafkaConfig, RequestPayload } from './types.ts';

export interface SessionOptions<B extends Uint8Array> {
  readonly host: KafkaJSHost<B>;
  readonly config: KafkaConfig;
  readonly plan: RetryPlan;
  readonly emitter: Emitter;
  readonly events: Readonly<
    Record<'CONNECT' | 'DISCONNECT' | 'REQUEST' | 'REQUEST_TIMEOUT', string>
  >;
  /** Consumers use `onSent` and `onAnswered` to report heartbeats and fetches. */
  readonly onSent?: (apiKey: number, nodeId: number) => void;
  readonly onAnswered?: (apiKey: number, nodeId: number, durationMs: number) => void;
}

/** KafkaJS's defaults. */
const CONNECTION_TIMEOUT_MS = 1000;
const REQUEST_TIMEOUT_MS = 30_000;
const CLIENT_ID = 'kafkajs';

export class Session<B extends Uint8Array> {
  readonly plan: RetryPlan;
  readonly #options: SessionOptions<B>;
  #cluster: Cluster | undefined;
  #connecting: Promise<Cluster> | undefined;
  #isEnded = false;

  constructor(options: SessionOptions<B>) {
    this.plan = options.plan;
    this.#options = options;
  }

  get isConnected(): boolean {
    return this.#cluster !== undefined;
  }

  get requestTimeoutMs(): number {
    return this.#options.config.requestTimeout ?? REQUEST_TIMEOUT_MS;
  }

  /** Throws if the session is not connected. */
  get cluster(): Cluster {
    if (this.#cluster === undefined) throw notConnected();
    return this.#cluster;
  }

  /** Emits CONNECT with each call. */
  async connect(): Promise<Cluster> {
    this.#isEnded = false;
    const cluster = await this.connected();
    this.#options.emitter.emit(this.#options.events.CONNECT);
    return cluster;
  }

  /** Connects if necessary. Rejects after `disconnect`, because nothing would close the new connection. */
  connected(): Promise<Cluster> {
    if (this.#cluster !== undefined) return Promise.resolve(this.#cluster);
    if (this.#isEnded) return Promise.reject(notConnected());
    return (this.#connecting ??= this.#open().finally(() => {
      this.#connecting = undefined;
    }));
  }

  disconnect(): void {
    this.#isEnded = true;
    this.#cluster?.close();
    this.#cluster = undefined;
    this.#options.emitter.emit(this.#options.events.DISCONNECT);
  }

  /**
   * Rejects with KafkaJS's errors. `isTriedOnce` is for requests that KafkaJS does not retry after an error response.
   */
  async run<T>(work: (cluster: Cluster) => Promise<T>, { isTriedOnce = false } = {}): Promise<T> {
    const cluster = await this.connected();
    try {
      return await work(cluster);
    } catch (error) {
      throw afterCall(error, this.plan, isTriedOnce);
    }
  }

  async #open(): Promise<Cluster> {
    const { host, config } = this.#options;
    let cluster: Cluster | undefined;
    try {
      const bootstrap = await this.#bootstrap();
      cluster = new Cluster(
        { ...host, dial: this.#dial(host.dial) },
        {
          bootstrap,
          clientId: likeDefault(config.clientId, CLIENT_ID),
          requestTimeoutMs: Number(this.requestTimeoutMs),
          retry: this.plan.policy,
          ...(config.sasl && { sasl: saslOptionsOf(config) }),
        },
      );
      const opened = cluster;
      await withRetries(host, this.plan.policy, () => opened.metadata({ topics: [] }));
    } catch (error) {
      cluster?.close();
      throw afterRetries(error, this.plan);
    }
    if (this.#isEnded) {
      cluster.close();
      throw notConnected();
    }
    this.#cluster = cluster;
    return cluster;
  }

  async #bootstrap(): Promise<readonly Endpoint[]> {
    const { brokers } = this.#options.config;
    let list: readonly string[];
    try {
      list = typeof brokers === 'function' ? await brokers() : brokers;
    } catch (error) {
      const why = messageOf(error);
      throw new KafkaJSConnectionError(`Failed to connect: "config.brokers" threw: ${why}`, {
        cause: error,
      });
    }
    const failed = (why: string) => new KafkaJSNonRetriableError(`Failed to connect: ${why}`);
    if (!Array.isArray(list)) throw failed('brokers should be a list of "host:port"');
    if (list.length === 0) throw failed('brokers array is empty');
    const bad = list.findIndex((each) => typeof each !== 'string' || each === '');
    if (bad >= 0) throw failed(`broker at index ${bad} is invalid "${typeof list[bad]}"`);
    return parseBrokers(list);
  }

  #dial(dial: Dial): Dial {
    const { host, config, emitter, events } = this.#options;
    const { clientId = CLIENT_ID, connectionTimeout = CONNECTION_TIMEOUT_MS } = config;
    const timed: Dial = async (endpoint, signal) => {
      const source = new AbortSource();
      const why = new Error(
        `${formatEndpoint(endpoint)} did not accept a connection within connectionTimeout (${connectionTimeout} ms)`,
      );
      const timer = host.clock.setTimeout(() => source.abort(why), connectionTimeout);
      const forward = (): void => source.abort(signal?.reason);
      signal?.addEventListener('abort', forward);
      try {
        return await dial(endpoint, source);
      } catch (error) {
        throw source.aborted ? why : error;
      } finally {
        host.clock.clearTimeout(timer);
        signal?.removeEventListener('abort', forward);
      }
    };
    return observeDial(timed, host.clock, clientId, {
      sent: ({ apiKey, broker }) => this.#options.onSent?.(apiKey, this.#nodeAt(broker)),
      answered: (request: RequestPayload) => {
        emitter.emit(events.REQUEST, request);
        this.#options.onAnswered?.(request.apiKey, this.#nodeAt(request.broker), request.duration);
      },
      unanswered: (request) => {
        const { clock } = host;
        if (clock.wallTimeMs() - request.sentAt >= this.requestTimeoutMs)
          emitter.emit(events.REQUEST_TIMEOUT, request);
      },
    });
  }

  #nodeAt(broker: string): number {
    const cluster = this.#cluster;
    return cluster?.nodeIds.find((nodeId) => cluster.addressOf(nodeId) === broker) ?? -1;
  }
}

const notConnected = (): KafkaJSNonRetriableError =>
  new KafkaJSNonRetriableError('not connected: call connect() first');

export const HEARTBEAT_KEY = ApiKey.Heartbeat;
export const FETCH_KEY = ApiKey.Fetch;
