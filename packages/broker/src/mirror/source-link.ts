/**
 * Lets a replica fetcher copy topics from a broker of another cluster, called the source. The two clusters have
 * different leader epochs, so this module replaces the local epochs in the fetcher's requests with those of the source.
 */
import { ErrorCode, offset, type FetchResponse } from '@odradek/protocol';
import type { LeaderLink } from '@odradek/replication';
import type { MirrorSource } from './mirror-source.ts';
import type { SourceMetadata } from './source-metadata.ts';

export interface SourceLinkOptions {
  readonly source: MirrorSource;
  readonly metadata: SourceMetadata;
  /** Called when the metadata of the source may be outdated. */
  readonly onOutdated: (error?: unknown) => void;
  readonly onProgress: () => void;
}

type PartitionResponse = FetchResponse['responses'][number]['partitions'][number];

export const linkToSource = (leader: number, options: SourceLinkOptions): LeaderLink => {
  const { source, metadata, onOutdated } = options;
  return {
    fetch: async (request) => {
      const topics = request.topics.map((it) => ({
        ...it,
        partitions: it.partitions.map((partition) => ({
          ...partition,
          currentLeaderEpoch: metadata.leaderEpochOf(it.topic!, partition.partition!),
        })),
      }));
      try {
        const response = await source.fetch(leader, { ...request, topics });
        return await processResponse(response, options);
      } catch (error) {
        onOutdated(error);
        throw error;
      }
    },
    offsetsForLeaderEpoch: (request) =>
      source.offsetsForLeaderEpoch(leader, {
        ...request,
        topics: request.topics.map(({ topic, partitions }) => ({
          topic: topic!,
          partitions: partitions!.map(({ partition }) => {
            const epoch = metadata.leaderEpochOf(topic!, partition!);
            return { partition: partition!, currentLeaderEpoch: epoch, leaderEpoch: epoch };
          }),
        })),
      }),
  };
};

/** Stores the high watermarks and reports errors that mean outdated metadata. */
const processResponse = async (
  response: FetchResponse,
  options: SourceLinkOptions,
): Promise<FetchResponse> => {
  const { metadata, onOutdated, onProgress } = options;
  let isOutdated = false;
  const responses: FetchResponse['responses'][number][] = [];
  for (const topic of response.responses) {
    const name = metadata.nameOf(topic.topicId) ?? topic.topic;
    const partitions: PartitionResponse[] = [];
    for (const partition of topic.partitions) {
      const { errorCode, partitionIndex, highWatermark } = partition;
      if (errorCode === ErrorCode.NONE)
        metadata.setHighWatermark(
          { topicId: topic.topicId, partition: partitionIndex },
          highWatermark,
        );
      else if (errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) isOutdated = true;
      partitions.push(
        errorCode === ErrorCode.OFFSET_OUT_OF_RANGE
          ? await withLogStart(name, partition, options)
          : partition,
      );
    }
    responses.push({ ...topic, partitions });
  }
  if (isOutdated) onOutdated();
  onProgress();
  return { ...response, responses };
};

/** Adds the log start offset to an error OFFSET_OUT_OF_RANGE. The leader sends it to followers, but not to clients. */
const withLogStart = async (
  topic: string,
  partition: PartitionResponse,
  { source }: SourceLinkOptions,
): Promise<PartitionResponse> => {
  if (partition.logStartOffset >= 0) return partition;
  const logStartOffset = await source.offsetAt(topic, partition.partitionIndex, 'earliest');
  return { ...partition, logStartOffset: offset(logStartOffset) };
};
