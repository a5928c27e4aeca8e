/** A partition also has stores on its standbys, its former owners and its visitors. */
import { atAll, type Call, type InRoom } from '../peers/calls/api.ts';
import type { Services } from '../services.ts';
import { inSteps } from './steps.ts';

/** Resolves when no server of the map has erased rows in its files: of one room, or of any. */
export type EraseStores = Call<Partial<InRoom>, unknown>;

export function storeEraser(services: Services): EraseStores {
  const { logs, calls, otherTopics } = services;
  if (calls === undefined) return () => Promise.resolve();
  return atAll(services, 'erase stores', async ({ room }) => {
    const topics = await otherTopics.followAll();
    const all = [logs.state, ...topics.flatMap((topic) => logs.partitionsOf(topic))];
    await inSteps(all, async ({ partition }) => {
      if (room === undefined || logs.isInPartition(room, partition.client))
        await partition.whenErased().catch((error: unknown) => {
          // The store of a partition that was left is deleted.
          if (!partition.changes.isClosed) throw error;
        });
    });
  });
}
