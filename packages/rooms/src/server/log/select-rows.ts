/** Reads the rows that a query selects. */
import { joinName } from '../../queries/tables.ts';
import type { Scanned } from '../../store/state/indexes.ts';
import type { FollowedPartition } from './followed-partition.ts';
import { ServerOutdated } from './writes/write.ts';

/** Waits while the index is being built for the room. Rejects with `ServerOutdated` if the app does not declare it. */
export async function whenIndexed(
  partition: FollowedPartition,
  room: string,
  selection: Scanned,
): Promise<void> {
  for (;;) {
    const { restarts, buildSteps } = partition;
    if (await partition.ask(({ indexes }) => indexes.isBuilt(room, selection))) return;
    if (await partition.ask(({ indexes }) => !indexes.has(selection)))
      throw new ServerOutdated(
        `${joinName(partition.client.topic, selection.table)} has no index over ${selection.fields.join(', ')} on this server`,
      );
    await partition.changes.until(
      () => partition.buildSteps !== buildSteps || partition.restarts !== restarts,
    );
  }
}
