import { endsOfEpochs, lookUpOffsets } from '@odradek/client/internals';
import { epochBeforeLeap } from '@odradek/protocol';
import type { FollowedPartition } from '../log/followed-partition.ts';

/** Asks ListOffsets for the end of the log, and so for the present leader epoch. */
const LATEST = -1;

/** The offset at which the promotion of a link has last continued the log. Undefined if none has. */
export async function offsetOfLeap({ client }: FollowedPartition): Promise<number | undefined> {
  const { cluster, topic, partition } = client;
  const ends = await lookUpOffsets(cluster, [{ topic, partition, timestamp: LATEST }], false);
  const [end] = ends.values();
  const leaderEpoch = epochBeforeLeap(end?.leaderEpoch ?? -1);
  if (leaderEpoch === undefined) return undefined;
  const [found] = (await endsOfEpochs(cluster, [{ topic, partition, leaderEpoch }])).values();
  return found === undefined || found.endOffset < 0 ? undefined : found.endOffset;
}
