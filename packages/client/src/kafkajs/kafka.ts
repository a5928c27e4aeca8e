/**
 * Odradek's replacement for KafkaJS has two `Kafka` classes, one for Node.js and one for browsers. This file defines
 * their base class. The two differ in how they open connections and in the type that they use for binary data (`Buffer`
 * or `PortableBuffer`).
 */
import { createAdmin } from './admin.ts';
import { logLevel } from './constants.ts';
import { createConsumer } from './consumer.ts';
import { KafkaJSNotImplemented } from './errors.ts';
import type { KafkaJSHost } from './host.ts';
import { createLogger, silently } from './logger.ts';
import { createProducer } from './producer.ts';
import { planRetries } from './retry-plan.ts';
import { saslOptionsOf } from './sasl.ts';
import type {
  Admin,
  AdminConfig,
  Consumer,
  ConsumerConfig,
  KafkaConfig,
  Logger,
  Producer,
  ProducerConfig,
} from './types.ts';

/** Creates producers, consumers and admins. Each of them has its own connections. */
export class KafkaApi<B extends Uint8Array> {
  readonly #host: KafkaJSHost<B>;
  readonly #config: KafkaConfig;
  readonly #logger: Logger;

  constructor(host: KafkaJSHost<B>, config: KafkaConfig) {
    check(config);
    this.#host = config.ssl ? { ...host, dial: host.dialWithTls(config.ssl) } : host;
    this.#config = config;
    const hostLog = config.logLevel !== undefined ? () => host.log : silently;
    this.#logger = createLogger({
      level: config.logLevel ?? logLevel.INFO,
      creator: config.logCreator ?? hostLog,
      timestamp: host.timestamp,
    });
  }

  /** Creates a producer. Call its `connect` before `send`. */
  producer(options: ProducerConfig = {}): Producer {
    const { retry } = options;
    const endless = options.idempotent === true ? { retries: Number.MAX_SAFE_INTEGER } : undefined;
    const plan = planRetries(this.#config.retry, retry ?? endless);
    return createProducer(this.#host, this.#config, options, plan, this.#logger);
  }

  /**
   * Creates a consumer, which joins its group with `run`.
   *
   * @throws KafkaJSNonRetriableError if `groupId` is missing, or if `heartbeatInterval` is not less than
   * `sessionTimeout`.
   */
  consumer(options = {} as ConsumerConfig): Consumer<B> {
    const plan = planRetries(this.#config.retry, options.retry);
    return createConsumer(this.#host, this.#config, options, plan, this.#logger);
  }

  /** Creates an admin, which manages topics, groups and configurations. */
  admin({ retry }: AdminConfig = {}): Admin<B> {
    const plan = planRetries(this.#config.retry, retry);
    return createAdmin(this.#host, this.#config, plan, this.#logger);
  }

  logger(): Logger {
    return this.#logger;
  }
}

/** Throws if an option is not supported. The error names the option. */
function check(config: KafkaConfig): void {
  const { sasl, socketFactory } = config;
  if (sasl) saslOptionsOf(config);
  if (socketFactory !== undefined && socketFactory !== null)
    throw new KafkaJSNotImplemented(
      '`socketFactory` is not supported: this client has its own connections. Use webSocketSocketFactory with KafkaJS itself',
    );
}
