import { Admin } from '@odradek/client';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { RoomLogs } from '../log/room-logs.ts';

export type LogEnds = Pick<FollowedPartition, 'topicId' | 'logStart' | 'nextOffset'>;

/** By partition. It asks the cluster for those whose store is catching up, and for those of other servers, which may be starting, too. */
export async function endsOf(logs: RoomLogs, topic: string): Promise<LogEnds[]> {
  const own = logs
    .allPartitionsOf(topic)
    .map((it) => logs.at(topic, it.partition)?.partition)
    .map((it) => (it?.isUpToDate ? it : undefined));
  if (own.every((it) => it !== undefined)) return own;
  const admin = new Admin(logs.state.partition.client.cluster);
  const starts = await admin.listOffsets(topic, 'earliest');
  const ends = await admin.listOffsets(topic, 'latest');
  const topicId = logs.lineage.topics.findLast(({ name }) => name === topic)!.firstId;
  return own.map(
    (it, at) => it ?? { topicId, logStart: starts[at]!.offset, nextOffset: ends[at]!.offset },
  );
}
