/** Creates the configuration of the transaction coordinator from the broker's settings. */
import type { TransactionConfig } from '@odradek/coordinator/transactions';
import { TRANSACTIONS_TOPIC } from '../../replicas/internal-topics.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { Settings } from '../../config/settings.ts';

export const transactionConfigOf = (
  { broker: config }: Settings,
  image: MetadataImage,
): TransactionConfig => ({
  // The number of partitions decides where a transactional id is stored. It must be that of the existing topic, even
  // if the key has a different value now.
  topicPartitions:
    image.topics.get(TRANSACTIONS_TOPIC)?.partitions.length ??
    config['transaction.state.log.num.partitions'],
  timeoutMsMax: config['transaction.max.timeout.ms'],
  timeoutCheckIntervalMs: config['transaction.abort.timed.out.transaction.cleanup.interval.ms'],
  idExpirationMs: config['transactional.id.expiration.ms'],
  idExpirationCheckIntervalMs: config['transaction.remove.expired.transaction.cleanup.interval.ms'],
  idsMax: config['odradek.max.groups'],
});
