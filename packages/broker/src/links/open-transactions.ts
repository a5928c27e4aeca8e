/**
 * Aborts open transactions in the topics that a link has copied from another cluster, the source. This happens when the
 * link is promoted, that is, when clients may write to these topics. A transaction can still be open if the source
 * cluster could not be reached during the promotion. The coordinator of the transaction is in the source cluster, and
 * writes no marker here. Without a marker, consumers with `read_committed` would wait forever.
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
