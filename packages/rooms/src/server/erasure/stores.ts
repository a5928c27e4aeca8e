/**
 * Makes an erasure wait for the stores. With peers, a partition also has stores on its standbys, its former owners, its
 * visitors, and the servers of other groups.
 */
import { ClientClosed } from '@odradek/client';
import { messageOf } from '@odradek/ports/errors';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { mayStillBeStored } from '../log/store-waits.ts';
import { atAll, type Call, type ErasedScope } from '../peers/calls/api.ts';
import type { Services } from '../services.ts';
import { inSteps } from './steps.ts';

/** Resolves when the erased rows have left the files of this server, and with peers those of all others that run. */
export type EraseStores = Call<ErasedScope, void>;

export function storeEraser(services: Services): EraseStores {
  const { calls, shares, serverId, storeWaits } = services;
  // The erasure has waited for the stores that it has changed. But a repeated one finds nothing left to change.
  if (calls === undefined || shares === undefined)
    return (scope) => storeWaits.unlessDiskHangs(eraseOwn(services, scope, whenErasedIfDue));

  const eraseHere = async (scope: ErasedScope): Promise<void> => {
    const erased = eraseOwn(services, scope, (it) =>
      scope.isOfEvent ? whenErasedIfDue(it) : it.whenErased(),
    );
    const explained = erased.catch((cause: unknown) => {
      // The server stops, and so is no longer waited for.
      if (cause instanceof ClientClosed) throw cause;
      throw mayStillBeStored(shares.address, messageOf(cause), { cause });
    });
    await storeWaits.unlessDiskHangs(explained);
  };
  calls.rollCall.serve(eraseHere);
  const eraseLinked = atAll(services, 'erase stores', async (scope: ErasedScope) => {
    await eraseHere(scope);
    return serverId;
  });
  return async (scope) => calls.rollCall.ask(scope, await eraseLinked(scope));
}

async function eraseOwn(
  { logs, otherTopics }: Services,
  { room, except = [], isOfEvent }: ErasedScope,
  erase: (partition: FollowedPartition) => Promise<void>,
): Promise<void> {
  const topics = isOfEvent ? [] : await otherTopics.followAll();
  const own = topics.flatMap((topic) => (except.includes(topic) ? [] : logs.partitionsOf(topic)));
  await inSteps([logs.state, ...own], async ({ partition }) => {
    if (room === undefined || logs.isInPartition(room, partition.client))
      await erase(partition).catch((error: unknown) => {
        // The store of a partition that was left is deleted.
        if (!partition.changes.isClosed) throw error;
      });
  });
  if (!isOfEvent) await logs.whenLeftStoresAreGone();
}

async function whenErasedIfDue(partition: FollowedPartition): Promise<void> {
  if (!partition.hasRows) return;
  await partition.sync();
  if (partition.needsErasure) await partition.whenErased();
}
