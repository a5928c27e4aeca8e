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
import type { Remaining } from './databases.ts';
import { inSteps } from './steps.ts';

/**
 * Resolves when the erased rows have left the files of this server, and with peers those of all others that run. The result
 * has the folders of these servers and of the brokers that no erasure reaches.
 */
export type EraseStores = Call<ErasedScope, Unreached>;

export interface Unreached {
  readonly copies: readonly string[];
  readonly remaining: readonly Remaining[];
}

interface LinkedScope extends ErasedScope {
  /** Earlier releases neither set it nor read it. Without it the answer is only the id of the server. */
  readonly wantsCopies?: boolean;
}

export function storeEraser(services: Services): EraseStores {
  const eraseAtServers = serversEraser(services);
  return async (scope) => {
    const ofServers = await eraseAtServers(scope);
    const { copies = [], silentBrokers = [] } =
      (await services.copiesAtBrokers?.(topicsOf(services, scope))) ?? {};
    return {
      copies: [...ofServers, ...copies],
      remaining: silentBrokers.map((id) => ({
        topic: '(copies)',
        records: 0,
        until: `broker ${id} answers, and you erase again`,
      })),
    };
  };
}

function serversEraser(services: Services): Call<ErasedScope, readonly string[]> {
  const { calls, shares, serverId, storeWaits } = services;
  // The erasure has waited for the stores that it has changed. But a repeated one finds nothing left to change.
  if (calls === undefined || shares === undefined)
    return async (scope) => {
      await storeWaits.unlessDiskHangs(eraseOwn(services, scope, whenErasedIfDue));
      return copiesOf(services, scope);
    };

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
  const eraseLinked = atAll(services, 'erase stores', async (scope: LinkedScope) => {
    await eraseHere(scope);
    if (!scope.wantsCopies) return serverId;
    const copies = await copiesOf(services, scope);
    return { serverId, copies: copies.map((path) => `${path} on ${shares.address}`) };
  });
  return async (scope) => {
    const answers = await eraseLinked({ ...scope, wantsCopies: true });
    const ids = answers.map((it) => (typeof it === 'string' ? it : it.serverId));
    await calls.rollCall.ask(scope, ids);
    return answers.flatMap((it) => (typeof it === 'string' ? [] : it.copies));
  };
}

function topicsOf({ app, logs }: Services, { except = [] }: ErasedScope): string[] {
  const followed = [logs.state, ...logs.all()].map(({ partition }) => partition.client.topic);
  return [...new Set([...app.topics.keys(), ...followed])].filter((it) => !except.includes(it));
}

async function copiesOf(services: Services, scope: ErasedScope): Promise<readonly string[]> {
  const { storeWaits, copiesAside } = services;
  if (copiesAside === undefined) return [];
  const copies = copiesAside(topicsOf(services, scope));
  await storeWaits.unlessDiskHangs(copies);
  return copies;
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
