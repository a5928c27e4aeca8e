/**
 * Implements KafkaJS's consumer API on top of Odradek's own consumer. The methods in this file check their arguments,
 * and delegate the work to classes such as `ConsumerLifecycle` and `ConsumerSubscription`.
 */
import { ConsumerLifecycle } from './consumer-lifecycle.ts';
import { EARLIEST_OFFSET, LATEST_OFFSET, consumerEvents } from './constants.ts';
import { checkOffset, checkOffsetsToCommit, checkSelections } from './consumer-arguments.ts';
import { readConsumerConfig } from './consumer-config.ts';
import type { ConsumerRun } from './consumer-run.ts';
import { ConsumerSubscription } from './consumer-subscription.ts';
import { KafkaJSNonRetriableError } from './errors.ts';
import { Emitter } from './events.ts';
import { describeGroup } from './group-description.ts';
import type { KafkaJSHost } from './host.ts';
import type { RetryPlan } from './retry-plan.ts';
import { FETCH_KEY, HEARTBEAT_KEY, Session } from './session.ts';
import type { SessionOptions } from './session.ts';
import type { Consumer, ConsumerConfig, KafkaConfig, Logger } from './types.ts';

export function createConsumer<B extends Uint8Array>(
  host: KafkaJSHost<B>,
  config: KafkaConfig,
  consumerConfig: ConsumerConfig,
  plan: RetryPlan,
  rootLogger: Logger,
): Consumer<B> {
  const settings = readConsumerConfig(consumerConfig);
  const { groupId } = settings;
  const logger = rootLogger.namespace('Consumer');
  const emitter = new Emitter('consumer', consumerEvents, host.clock, logger);
  const currentRun = (): ConsumerRun<B> | undefined => lifecycle.run;
  const session = new Session({
    host,
    config,
    plan,
    emitter,
    events: consumerEvents,
    ...groupTraffic(emitter, groupId, currentRun),
  });
  const subscription = new ConsumerSubscription(session, settings.allowAutoTopicCreation);
  const { restartOnFailure } = consumerConfig.retry ?? {};
  const lifecycle = new ConsumerLifecycle({
    host,
    session,
    subscription,
    settings,
    restartOnFailure,
    emitter,
    logger,
  });
  const running = (): ConsumerRun<B> => {
    const run = currentRun();
    if (run === undefined) throw notInitialized();
    return run;
  };
  return {
    connect: async () => void (await session.connect()),
    disconnect: () => lifecycle.disconnect(),
    stop: () => lifecycle.stop(),
    async subscribe(topics) {
      if (currentRun() !== undefined)
        throw new KafkaJSNonRetriableError('Cannot subscribe to topic while consumer is running');
      await subscription.subscribe(topics);
    },
    async run(handlers = {}) {
      if (currentRun() !== undefined)
        logger.warn('consumer#run was called, but the consumer is already running', { groupId });
      else await lifecycle.start(handlers);
    },
    async commitOffsets(offsets) {
      checkOffsetsToCommit(offsets);
      const { commits, consumer } = running();
      if (consumer === undefined) throw notInitialized();
      await commits.commit(offsets);
    },
    seek(target) {
      const offset = checkOffset(target, [LATEST_OFFSET, EARLIEST_OFFSET]);
      const { topic, partition } = target;
      const to =
        offset === LATEST_OFFSET ? 'latest' : offset === EARLIEST_OFFSET ? 'earliest' : offset;
      running().control.seek({ topic, partition }, to);
    },
    describeGroup: () => session.run((cluster) => describeGroup(cluster, groupId, host.toBuffer)),
    pause(selections) {
      checkSelections(selections);
      running().control.pause(selections);
    },
    paused: () => currentRun()?.control.paused() ?? [],
    resume(selections) {
      checkSelections(selections);
      running().control.resume(selections);
    },
    on: (eventName: string, listener: (event: never) => unknown) => emitter.on(eventName, listener),
    logger: () => logger,
    events: consumerEvents,
  };
}

/** Reports the consumer's fetches and heartbeats as KafkaJS's events. */
function groupTraffic<B extends Uint8Array>(
  emitter: Emitter,
  groupId: string,
  currentRun: () => ConsumerRun<B> | undefined,
): Pick<SessionOptions<B>, 'onSent' | 'onAnswered'> {
  return {
    onSent(apiKey, nodeId) {
      if (apiKey === FETCH_KEY) emitter.emit(consumerEvents.FETCH_START, { nodeId });
    },
    onAnswered(apiKey, nodeId, duration) {
      // KafkaJS has reported 0 batches since version 1.12, too.
      if (apiKey === FETCH_KEY)
        emitter.emit(consumerEvents.FETCH, { numberOfBatches: 0, duration, nodeId });
      if (apiKey !== HEARTBEAT_KEY) return;
      const consumer = currentRun()?.consumer;
      emitter.emit(consumerEvents.HEARTBEAT, {
        groupId,
        memberId: consumer?.memberId ?? '',
        groupGenerationId: consumer?.joined?.generation ?? -1,
      });
    },
  };
}

const notInitialized = (): KafkaJSNonRetriableError =>
  new KafkaJSNonRetriableError(
    'Consumer group was not initialized, consumer#run must be called first',
  );
