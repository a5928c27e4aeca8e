/**
 * The rules of a mirror on which its records depend, beyond those of its log and its replica. Each function returns the
 * broken rule, or undefined. It is called before the change, so the copy stays as it is and can still be read.
 *
 * The answers of the source are no such rule. Apache Kafka, for example, reads the high watermark of a response before
 * the records, so the records may end above it.
 */
import type { PartitionLog } from '@odradek/log';
import type { LeaderLink, Truncation } from '@odradek/replication';
import type { TopicImage } from '../metadata/image.ts';
import type { BrokerServices } from '../services.ts';
import { isUnused } from './unused-topic.ts';

export type FetchRequest = Parameters<LeaderLink['fetch']>[0];

/** A replica gets records above the high watermark, which the source may still lose. */
export const requestFault = ({ replicaId, replicaState }: FetchRequest): string | undefined =>
  Math.max(replicaId ?? -1, replicaState?.replicaId ?? -1) < 0
    ? undefined
    : "the mirror fetches as a replica, and would pass the source's high watermark";

/**
 * For a truncation that the fetcher asks for. Only the admission may cut a log, because it first rules out a restore of
 * the source. The fetcher may empty a log, if the source no longer has any of its records.
 */
export const truncationFault = (
  { logStartOffset, logEndOffset }: PartitionLog,
  truncation: Truncation,
): string | undefined => {
  if (truncation.kind === 'cut')
    return `the mirror is cut at offset ${truncation.endOffset} without a comparison with the source`;
  return logStartOffset === logEndOffset || truncation.startOffset >= logEndOffset
    ? undefined
    : `the mirror is emptied, but the source begins at offset ${truncation.startOffset}, before its end at ${logEndOffset}`;
};

/** Judges by the current metadata, because a promotion turns a mirror into an ordinary topic. */
export const deletionFault = (
  services: BrokerServices,
  { name, topicId }: TopicImage,
): string | undefined => {
  const topic = services.image.topics.get(name);
  return topic?.topicId !== topicId || topic.mirrorOf !== undefined || isUnused(services, topic)
    ? undefined
    : `topic "${name}" is deleted, but it is no mirror and has records`;
};
