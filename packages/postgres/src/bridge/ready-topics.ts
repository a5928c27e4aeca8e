/**
 * Knows the topics that a bridge can write to. A topic is *ready* once the server has read its log, which can take minutes
 * while a store is being built. Until then the bridge leaves the topic's changes in the outbox, and serves the other topics.
 */
import { Late, inTime, type BridgePort, type SourceLog } from '@odradek/rooms/bridges';

/** Usually all topics are ready within this time, and the bridge begins with all of them. */
const START_MS = 200;
const RETRY_MS = 1000;
const WARNING_MS = 60_000;

export class ReadyTopics {
  readonly #port: BridgePort;
  readonly #log: SourceLog;
  readonly #onReady: () => void;
  /** The topics that are not ready, each with the time of its next attempt. That is Infinity while an attempt runs. */
  readonly #nextAttemptMs: Map<string, number>;
  #warnedMs = -Infinity;

  constructor(port: BridgePort, log: SourceLog, onReady: () => void) {
    this.#port = port;
    this.#log = log;
    this.#onReady = onReady;
    this.#nextAttemptMs = new Map(Array.from(port.app.topics.keys(), (topic) => [topic, 0]));
  }

  get hasAll(): boolean {
    return this.#nextAttemptMs.size === 0;
  }

  has(topic: string): boolean {
    return !this.#nextAttemptMs.has(topic);
  }

  /** Asks for all topics, and waits briefly for the answers. */
  async start(): Promise<void> {
    const attempts = Array.from(this.#nextAttemptMs.keys(), (topic) => this.#attempt(topic));
    try {
      await inTime(this.#port.clock, START_MS, Promise.all(attempts));
    } catch (error) {
      if (!(error instanceof Late)) throw error;
    }
  }

  /** Asks again for the topics whose last attempt has failed. */
  retry(): void {
    for (const [topic, atMs] of this.#nextAttemptMs)
      if (atMs <= this.#port.clock.monotonicMs()) void this.#attempt(topic);
  }

  async #attempt(topic: string): Promise<void> {
    const { clock, logger } = this.#port;
    this.#nextAttemptMs.set(topic, Infinity);
    try {
      await this.#log.sync(topic);
      this.#nextAttemptMs.delete(topic);
      this.#onReady();
    } catch (error) {
      const nowMs = clock.monotonicMs();
      this.#nextAttemptMs.set(topic, nowMs + RETRY_MS);
      if ((error as Error).name === 'ClientClosed' || nowMs - this.#warnedMs < WARNING_MS) return;
      this.#warnedMs = nowMs;
      logger.warn('a topic cannot be read, so its changes from Postgres wait', { topic, error });
    }
  }
}
