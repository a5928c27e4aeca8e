/**
 * Stops a broker. A normal stop uses `shutDown`. A stop after a failure has two steps: `giveUp` closes all connections,
 * and then `abandon` closes everything else. All three functions also work on a broker that has not finished starting:
 * they skip the components that do not exist yet.
 */
import type { Clock } from '@odradek/ports';
import { markCleanShutdown } from './clean-shutdown.ts';
import type { BrokerState } from './broker-state.ts';

/**
 * How long a stopping broker waits for the requests in progress. After this time it closes its coordinators, which
 * answers the members that wait for a rebalance.
 */
const GROUP_ANSWERS_GRACE_MS = 500;

export const shutDown = async (broker: BrokerState): Promise<void> => {
  const { cluster, settings } = broker;
  broker.closeEarlyConnections();
  broker.metadataLog?.stopRetrying();
  for (const plugin of broker.plugins.splice(0)) plugin.stop();
  broker.parts.stop();
  // Without a controlled shutdown the others notice the end of this broker by its broken connections.
  if (cluster !== undefined && settings.broker['controlled.shutdown.enable']) await cluster.leave();
  await finishRequests(broker);
  const { isClean } = await closeLogs(broker);
  if (isClean) await markCleanShutdown(broker.options.volume, cleanEpochOf(broker));
};

/**
 * Waits until the requests in progress are answered. Offset commits get time to finish. Then the coordinators are
 * closed, which answers the members that wait for a rebalance.
 */
const finishRequests = async ({ options, core, parts }: BrokerState): Promise<void> => {
  // No `await` may come earlier in this function, because the broker accepts new requests until this call.
  const drained = core?.connections.drain() ?? Promise.resolve();
  await within(drained, GROUP_ANSWERS_GRACE_MS, options.clock);
  parts.close();
  await drained;
};

const closeLogs = async (broker: BrokerState): Promise<{ readonly isClean: boolean }> => {
  const { cluster } = broker;
  // A compaction ends when its log is closed. So the logs are closed before the wait for the periodic work.
  const isIdle = broker.housekeeping?.stop();
  if (cluster !== undefined) await cluster.stop();
  const closed = (await broker.core?.replicas.close({ clean: true })) ?? { isClean: false };
  await isIdle;
  await broker.quorum?.close();
  cluster?.close();
  await broker.metadataLog?.close({ clean: true });
  broker.logResources.close();
  return closed;
};

/** A broker that is stopped before it has registered keeps the epoch of its previous run. */
const cleanEpochOf = ({ image, nodeId, cluster, lastBrokerEpoch }: BrokerState): number => {
  if (cluster === undefined) return image.brokers.get(nodeId)?.brokerEpoch ?? 0;
  return cluster.brokerEpoch >= 0 ? cluster.brokerEpoch : (lastBrokerEpoch ?? -1);
};

/** Closes all connections after a failure, so that the broker acknowledges nothing any more. */
export const giveUp = (broker: BrokerState, reason: string): void => {
  broker.logger.error(`the broker gives up: ${reason}`);
  broker.core?.connections.cutAll('the broker has failed');
  broker.closeEarlyConnections();
};

/** Closes everything that a start or a shutdown has left open. A failure of one part does not affect the others. */
export const abandon = async (broker: BrokerState): Promise<void> => {
  const { cluster, plugins, logger } = broker;
  const isIdle = broker.housekeeping?.stop();
  broker.parts.stop();
  broker.parts.close();
  const steps = [
    () => plugins.splice(0).forEach((it) => it.stop()),
    () => cluster?.stop(),
    () => broker.core?.replicas.close({ clean: false }),
    () => isIdle,
    () => broker.quorum?.close(),
    () => cluster?.close(),
    () => broker.metadataLog?.close({ clean: false }),
    () => broker.logResources.close(),
  ];
  for (const step of steps) {
    try {
      await step();
    } catch (error) {
      logger.debug('a part of a failed broker could not be closed', { error });
    }
  }
};

/** Resolves with the promise, and after `timeMs` at the latest. */
export const within = (promise: Promise<unknown>, timeMs: number, clock: Clock): Promise<void> =>
  new Promise((resolve) => {
    const timer = clock.setTimeout(resolve, timeMs);
    const end = (): void => {
      clock.clearTimeout(timer);
      resolve();
    };
    promise.then(end, end);
  });
