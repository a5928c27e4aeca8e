/**
 * The entry point `odradek/broker` for Cloudflare's runtime (workerd). It runs a broker in a Cloudflare Worker or a
 * Durable Object. The broker cannot listen on a port there, so the application passes WebSocket requests to it. The
 * broker keeps its data in memory, unless it is given the storage of a Durable Object.
 */
import { runUpkeep } from '@odradek/broker/upkeep';
import { silentLogger, type Logger } from '@odradek/ports';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import { openDurableObjectVolume } from '@odradek/storage/durable-object';
import type { DurableObjectStorageLike } from '@odradek/storage/durable-object';
import { createMemoryVolume } from '@odradek/storage/memory';
import { EDGE_BUDGETS } from './budgets.ts';
import { kafkaEntranceOf, type KafkaEntrance } from './kafka-entrance.ts';
import { createReadPace } from './read-pace.ts';
import { runBroker } from './running-broker.ts';
import { SLEEP_AFTER_MS, settingsOf } from './settings.ts';
import { Sleeper } from './sleeper.ts';

export interface BrokerOptions {
  /**
   * `ctx.storage` of a Durable Object with SQLite. Without it all data is in memory, and is lost when the worker ends.
   */
  readonly storage?: DurableObjectStorageLike;
  /** The address that clients receive in the metadata, for example "events.example.org:443". */
  readonly address?: string;
  /**
   * Configuration with Kafka's keys, for example `{ 'num.partitions': 3 }`. With `listeners: 'SASL_WS://:443'` clients
   * must log in. The origins of pages are checked if `odradek.websocket.allowed.origins` is set.
   */
  readonly config?: Readonly<Record<string, string | number | boolean>>;
  /**
   * With `storage`, the broker stops after this time without a client, so that the object can hibernate. The next client
   * starts it again. Retention waits until then.
   *
   * @defaultValue 10000
   */
  readonly sleepAfterMs?: number;
  /** Without it nothing is logged. */
  readonly logger?: Logger;
}

const BROKER_OPTIONS: OptionTable<BrokerOptions> = {
  storage: 'object',
  address: 'string',
  config: 'record',
  sleepAfterMs: 'number',
  logger: ['object', 'function'],
};

/** A broker in this worker. */
export interface EmbeddedBroker extends KafkaEntrance {
  /** Stops the broker: pending requests are answered, and the logs are flushed. */
  stop(): Promise<void>;
}

/**
 * Starts a broker in a Durable Object or a worker. Resolves when it accepts requests.
 *
 * @throws RangeError when `config` is invalid, or has a setting about security that cannot apply here
 *
 * @example
 * ```js
 * import { DurableObject } from 'cloudflare:workers';
 * import { startBroker } from 'odradek/broker';
 *
 * export class Events extends DurableObject {
 *   #broker = startBroker({ storage: this.ctx.storage, address: 'events.example.org:443' });
 *
 *   async fetch(request) {
 *     return (await this.#broker).accept(request);
 *   }
 * }
 * ```
 */
export const startBroker = async (options: BrokerOptions = {}): Promise<EmbeddedBroker> => {
  checkOptions('startBroker', options, BROKER_OPTIONS, options?.logger);
  const { storage, logger = silentLogger, sleepAfterMs = SLEEP_AFTER_MS } = options;
  const settings = settingsOf({ ...options, logger, hasApp: false });
  const { clock, random } = settings.host;
  if (!settings.needsLogin)
    logger.info(
      'NO AUTHENTICATION: every request that is passed to `accept` reaches all data that no ACL protects',
    );
  const sleeper = new Sleeper({
    clock,
    logger,
    sleepAfterMs: storage === undefined ? Infinity : sleepAfterMs,
    async start() {
      const volume =
        storage === undefined
          ? createMemoryVolume({ random })
          : openDurableObjectVolume(storage, {
              quota: EDGE_BUDGETS.quota,
              paceRead: createReadPace(clock),
            });
      const running = await runBroker(settings, volume);
      const prepareSleep = async (): Promise<boolean> => {
        const { hasSessions, nextDueAtMs = Infinity } = await runUpkeep(running.broker);
        return !hasSessions && nextDueAtMs > clock.wallTimeMs();
      };
      return { ...running, usedMs: -Infinity, prepareSleep };
    },
  });
  const entrance = kafkaEntranceOf(settings, sleeper);
  await sleeper.use(() => {});
  return { ...entrance, stop: () => sleeper.close() };
};
