/**
 * Implements `odradek group describe --deliveries`, which lists the delivery states that a share group has stored for
 * its records. A record is "available" if it will be delivered again, and otherwise "acknowledged" or "archived".
 */
import type { Cluster, GroupDescription } from '@odradek/client';
import { listStoredDeliveries } from '@odradek/client/share-state';
import { writeRows } from '../output/table.ts';
import { UsageError } from '../host/world.ts';
import type { World } from '../host/world.ts';

/**
 * In each partition, the list begins at the group's start offset, because the group has finished with all earlier
 * records. It does not show which records are locked by members, because locks are not stored.
 */
export async function printDeliveries(
  world: World,
  cluster: Cluster,
  { groupId: group, type }: GroupDescription,
  json: boolean | undefined,
): Promise<void> {
  if (type !== 'share')
    throw new UsageError(`group ${group} is no share group: --deliveries is for queues`);
  const deliveries = await listStoredDeliveries(cluster, group);
  await writeRows(
    world,
    deliveries.map((each) => ({ group, ...each })),
    {
      json,
      none: `group ${group} has nothing stored about records after its start offsets`,
      columns: {
        GROUP: (row) => row.group,
        TOPIC: ({ topic }) => topic,
        PARTITION: ({ partition }) => partition,
        'FIRST-OFFSET': ({ firstOffset }) => firstOffset,
        'LAST-OFFSET': ({ lastOffset }) => lastOffset,
        STATE: ({ state }) => state,
        DELIVERIES: ({ deliveryCount }) => deliveryCount,
      },
    },
  );
}
