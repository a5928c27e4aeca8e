import type { LinkServices } from './services.ts';
/**
 * A link copies topics from another cluster, the source. Promoting the link ends the copying and lets clients write to
 * the copies. This module performs one step of the promotion: it aborts the transactions that are still open in the
 * copies.
 */

/**
 * A transaction can still be open if the source was unreachable during the promotion. Its coordinator is in the source
 * cluster and will never write a commit or abort marker to the copies. Without a marker, `read_committed` consumers
 * would wait forever.
 */
export const abortOpenTransactions = async (
  { replicas, image, markers, logger }: LinkServices,
  topics: readonly string[],
): Promise<void> => {
  for (const topic of topics) {
    const partitions = image.topics.get(topic)?.partitions.keys() ?? [];
    for (const partition of partitions) {
      const log = replicas.get(topic, partition)?.log;
      if (log === undefined || log.lastStableOffset >= log.highWatermark) continue;
      for (const producer of log.producerStates()) {
        if (producer.currentTxnStartOffset < 0) continue;
        const { producerId, producerEpoch, coordinatorEpoch } = producer;
        const marker = {
          producerId,
          producerEpoch,
          coordinatorEpoch: Math.max(0, coordinatorEpoch),
          isCommit: false,
          version: 0,
        } as const;
        logger.warn('aborted a transaction that was open at the source', { topic, partition });
        await markers.write(marker, [{ topic, partition }]);
      }
    }
  }
};
