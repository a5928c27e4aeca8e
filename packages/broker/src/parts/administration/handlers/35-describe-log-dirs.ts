/** DescribeLogDirs: returns the size of each partition in this broker's data folder. */
import { ErrorCode, describeLogDirsRequest, describeLogDirsResponse } from '@odradek/protocol';
import { handler } from '../../../handlers/handler.ts';

export const describeLogDirs = handler({
  name: 'DescribeLogDirs',
  request: describeLogDirsRequest,
  response: describeLogDirsResponse,
  versions: [1, 5],
  notes:
    'A broker has one data folder. The total and free bytes are those of the disk that holds this folder. Both are -1 if they are unknown, for example because the data is not on a disk.',
  async handle(broker, request) {
    const requested =
      request.topics && new Map(request.topics.map((it) => [it.topic, new Set(it.partitions)]));
    const topics = new Map<
      string,
      { partitionIndex: number; partitionSize: number; offsetLag: number; isFutureKey: boolean }[]
    >();
    for (const { topic, partition, log } of broker.replicas.all()) {
      if (requested !== null && !requested.get(topic)?.has(partition)) continue;
      const partitions = topics.get(topic) ?? [];
      topics.set(topic, partitions);
      partitions.push({
        partitionIndex: partition,
        partitionSize: log?.sizeBytes ?? 0,
        offsetLag: log === undefined ? 0 : Math.max(0, log.highWatermark - log.logEndOffset),
        isFutureKey: false,
      });
    }
    return {
      errorCode: ErrorCode.NONE,
      results: [
        {
          errorCode: ErrorCode.NONE,
          logDir: broker.dataLocation,
          ...(await broker.dataSpace()),
          topics: [...topics].map(([name, partitions]) => ({ name, partitions })),
        },
      ],
    };
  },
});
