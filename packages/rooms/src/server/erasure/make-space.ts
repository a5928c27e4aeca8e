/**
 * Deletes a room in a partition whose store has no space, and so can neither list the room's rows nor admit a write. The mark alone
 * makes the broker erase them from the log, and the store goes on in the space that this frees.
 */
import { recordKeyOf } from '../../records/keys.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { LeaderWatch } from '../log/leader-watch.ts';
import { markHeader } from '../log/log-record.ts';
import { PartitionClient } from '../log/partition-client.ts';
import type { TopicFacts } from '../log/create-topics.ts';
import { despiteLeaderChange } from '../log/leader-change.ts';
import type { Services } from '../services.ts';
import type { Changes } from '../waiting.ts';
import { WorkBudget } from '../work-budget.ts';
import { requestErasure } from './files.ts';

const FREEING_MS_MAX = 30_000;

export async function makeSpace(partition: FollowedPartition, room: string): Promise<void> {
  const { client, changes } = partition;
  // Only a store that is being built can still run out of space before it has read the log.
  if (!partition.hasCaughtUp) await partition.sync().catch(() => {});
  if (!partition.lacksSpace) return;
  await eraseFromLog(client, changes, room);
  await changes.until(() => !partition.lacksSpace, FREEING_MS_MAX);
}

/** For when the store of the state topic has no space, so that a deletion can neither be noted nor find the room's partitions. */
export async function makeSpaceForState(
  { cluster, clock, logs }: Services,
  topics: readonly TopicFacts[],
  room: string,
): Promise<void> {
  const { changes } = logs.state.partition;
  const leaders = new LeaderWatch(cluster);
  const brokers = { leaders, localBroker: undefined, commitBudget: new WorkBudget(clock) };
  for (const { name, partitionCount } of topics)
    for (let partition = 0; partition < partitionCount; partition++) {
      const client = new PartitionClient(brokers, name, partition);
      await eraseFromLog(client, changes, room).finally(() => client.disconnect());
    }
  await changes.until(() => !logs.isStateFull, FREEING_MS_MAX);
}

async function eraseFromLog(
  client: PartitionClient,
  changes: Changes,
  room: string,
): Promise<void> {
  const timestampMs = client.cluster.host.clock.wallTimeMs();
  const headers = [markHeader('deleted')];
  const mark = { key: recordKeyOf(room, ''), value: null, headers, timestampMs };
  await despiteLeaderChange({ client, changes }, () => client.append([mark]));
  await requestErasure(client.cluster, client.topic);
}
