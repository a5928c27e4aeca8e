/** Warns about topics with one replica in a cluster, as they are left when a single broker gets company. */
import type { Clock, Logger } from '@odradek/ports';
import type { Settings } from '../../config/settings.ts';
import type { MetadataImage } from '../../metadata/image.ts';

const REPEAT_MS = 60 * 60_000;
const NAMES_MAX = 20;
const BROKERS_MIN = 3;

interface Parts {
  readonly image: MetadataImage;
  readonly settings: Settings;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The returned function warns at most once an hour. */
export function singleReplicasWarning({ image, settings, clock, logger }: Parts): () => void {
  let warnedMs = -Infinity;
  return () => {
    const isCluster =
      settings.broker['default.replication.factor'] > 1 ||
      image.liveBrokers().length >= BROKERS_MIN;
    if (!isCluster || clock.monotonicMs() - warnedMs < REPEAT_MS) return;
    const names = [...image.topics].flatMap(([name, { partitions }]) =>
      partitions.some(({ replicas }) => replicas.length === 1) ? name : [],
    );
    if (names.length === 0) return;
    warnedMs = clock.monotonicMs();
    logger.warn('topics have one replica, so one lost disk loses their records', {
      count: names.length,
      topics: names.sort().slice(0, NAMES_MAX).join(', '),
      command: 'odradek cluster reassign --replicas 3',
    });
  };
}
