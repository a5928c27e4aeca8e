/**
 * A cluster link copies topics from another cluster, the source. Promoting the link ends the copying and lets clients
 * write to the copies. During the promotion, this module aborts the open transactions in the copies. A transaction can
 * still be open if the source cluster could not be reached during the promotion. The coordinator of the transaction is
 * in the source cluster, and does not write a commit or abort marker to the copies. Without a marker, consumers with
 * `read_committed` would wait forever.
 */
import type { BrokerServices } from '../services.ts';

export const abortOpenTransactions = async (
  { replicas, image, markers, logger }: BrokerServices,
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
