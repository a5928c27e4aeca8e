/**
 * Starts and stops a consumer of the KafkaJS-compatible API, and restarts it after a crash. Each start creates a new
 * `ConsumerRun` (consumer-run.ts), which consumes records until the consumer stops. A consumer has at most one
 * `ConsumerRun` at a time.
 */
import type { TimerHandle } from '@odradek/ports';
import { toAssignors } from './assigners.ts';
import { consumerEvents } from './constants.ts';
import type { ConsumerSettings } from './consumer-config.ts';
import { ConsumerRun } from './consumer-run.ts';
import type { ConsumerSubscription } from './consumer-subscription.ts';
import { KafkaJSNumberOfRetriesExceeded } from './errors.ts';
import type { Emitter } from './events.ts';
import type { KafkaJSHost } from './host.ts';
import type { RunOptions } from './run-options.ts';
import type { Session } from './session.ts';
import type { ConsumerRunConfig, Logger, RetryOptions } from './types.ts';

export interface LifecycleOptions<B extends Uint8Array> {
  readonly host: KafkaJSHost<B>;
  readonly session: Session<B>;
  readonly subscription: ConsumerSubscription<B>;
  readonly settings: ConsumerSettings;
  readonly restartOnFailure: RetryOptions['restartOnFailure'];
  readonly emitter: Emitter;
  readonly logger: Logger;
}

export class ConsumerLifecycle<B extends Uint8Array> {
  readonly #options: LifecycleOptions<B>;
  #run: ConsumerRun<B> | undefined;
  #restartTimer: TimerHandle | undefined;
  #stopping: Promise<void> | undefined;
  /** Counts calls of `stop`. If the count has grown while `start` waited, the start is cancelled. */
  #stops = 0;

  constructor(options: LifecycleOptions<B>) {
    this.#options = options;
  }

  get run(): ConsumerRun<B> | undefined {
    return this.#run;
  }

  /**
   * Resolves when the consumer has joined its group, has crashed or was stopped. If the application calls `stop` or
   * `disconnect` while the consumer is still starting, the start is cancelled.
   */
  async start(handlers: ConsumerRunConfig<B>): Promise<void> {
    const { session, subscription, settings, logger } = this.#options;
    logger.info('Starting', { groupId: settings.groupId });
    const stopsBefore = this.#stops;
    try {
      // Created before the first `await`, because an application may seek and pause before the consumer is a member.
      const run = new ConsumerRun(this.#runOptions(handlers));
      this.#run = run;
      await subscription.settled();
      await (session.isConnected ? session.connected() : session.connect());
      if (this.#stops === stopsBefore) await run.start();
    } catch (error) {
      if (this.#stops === stopsBefore) await this.#crashed(error as Error, handlers);
    }
  }

  stop(): Promise<void> {
    this.#stops += 1;
    return (this.#stopping ??= this.#stop().finally(() => {
      this.#stopping = undefined;
    }));
  }

  async disconnect(): Promise<void> {
    await this.stop();
    this.#options.session.disconnect();
  }

  async #stop(): Promise<void> {
    const { host, emitter, logger, settings } = this.#options;
    if (this.#restartTimer !== undefined) host.clock.clearTimeout(this.#restartTimer);
    this.#restartTimer = undefined;
    if (this.#run !== undefined) {
      await this.#run.stop();
      this.#run = undefined;
      emitter.emit(consumerEvents.STOP);
    }
    logger.info('Stopped', { groupId: settings.groupId });
  }

  async #crashed(error: Error, handlers: ConsumerRunConfig<B>): Promise<void> {
    const { host, session, settings, emitter, logger } = this.#options;
    const { groupId } = settings;
    logger.error(`Crash: ${error.name}: ${error.message}`, { groupId, stack: error.stack });
    await this.disconnect();
    const stopsBefore = this.#stops;
    const isWanted = isRetriable(error) && (await this.#mayRestart(error));
    // The application may have stopped the consumer while `restartOnFailure` ran.
    const restart = isWanted && this.#stops === stopsBefore;
    emitter.emit(consumerEvents.CRASH, { error, groupId, restart });
    if (!restart) return;
    const retryTime =
      error instanceof KafkaJSNumberOfRetriesExceeded
        ? error.retryTime
        : session.plan.initialRetryTimeMs;
    logger.error(`Restarting the consumer in ${retryTime}ms`, { groupId });
    this.#restartTimer = host.clock.setTimeout(() => {
      this.#restartTimer = undefined;
      void this.start(handlers);
    }, retryTime);
  }

  async #mayRestart(error: Error): Promise<boolean> {
    const { restartOnFailure, logger } = this.#options;
    if (restartOnFailure === undefined) return true;
    return restartOnFailure(error).catch((failure: unknown) => {
      logger.error(`"restartOnFailure" threw, the consumer restarts: ${String(failure)}`);
      return true;
    });
  }

  #runOptions(handlers: ConsumerRunConfig<B>): RunOptions<B> {
    const { host, session, subscription, settings, emitter, logger } = this.#options;
    const { groupId, partitionAssigners } = settings;
    return {
      host,
      session,
      groupId,
      topics: () => subscription.topics,
      assignorsFor: (cluster) =>
        toAssignors(partitionAssigners, cluster, groupId, logger, host.toBuffer),
      consumer: {
        group: groupId,
        from: (topic) => (subscription.isFromBeginning(topic) ? 'earliest' : 'latest'),
        isolation: settings.readUncommitted ? 'read_uncommitted' : 'read_committed',
        rackId: settings.rackId,
        sessionTimeoutMs: settings.sessionTimeout,
        rebalanceTimeoutMs: settings.rebalanceTimeout,
        heartbeatIntervalMs: settings.heartbeatInterval,
        mayCreateTopics: settings.allowAutoTopicCreation,
        minBytes: settings.minBytes,
        maxWaitMs: settings.maxWaitTimeInMs,
        fetchMaxBytes: settings.maxBytes,
        partitionMaxBytes: settings.maxBytesPerPartition,
        metadataMaxAgeMs: settings.metadataMaxAge,
      },
      handlers,
      emitter,
      logger,
      onCrash: (error) => void this.#crashed(error, handlers),
    };
  }
}

/** Returns false for errors that would happen again, such as an invalid argument. */
function isRetriable(error: unknown): boolean {
  if (error instanceof KafkaJSNumberOfRetriesExceeded) return true;
  let origin = error as { readonly cause?: unknown; readonly retriable?: unknown };
  while (origin.cause instanceof Error) origin = origin.cause;
  return origin.retriable === true;
}
