/**
 * Deletes a room in a partition whose store has no space, and so can neither list the room's rows nor admit a write. The mark alone
 * makes the broker erase them from the log, and the store goes on in the space that this frees.
 */
import { recordKeyOf } from '../../records/keys.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { markHeader } from '../log/log-record.ts';
import { requestErasure } from './files.ts';

const FREEING_MS_MAX = 30_000;

export async function makeSpace(partition: FollowedPartition, room: string): Promise<void> {
  const { client, changes } = partition;
  // Only a store that is being built can still run out of space before it has read the log.
  if (!partition.hasCaughtUp) await partition.sync().catch(() => {});
  if (!partition.lacksSpace) return;
  const timestampMs = client.cluster.host.clock.wallTimeMs();
  const headers = [markHeader('deleted')];
  await client.append([{ key: recordKeyOf(room, ''), value: null, headers, timestampMs }]);
  await requestErasure(client.cluster, client.topic);
  await changes.until(() => !partition.lacksSpace, FREEING_MS_MAX);
}
