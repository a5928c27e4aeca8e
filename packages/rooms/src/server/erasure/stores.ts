/**
 * Makes an erasure wait for the stores. Each server without peers has its own. With peers, a partition also has stores on its
 * standbys, its former owners, its visitors, and the servers of other groups.
 */
import { ClientClosed } from '@odradek/client';
import { messageOf } from '@odradek/ports/errors';
import type { ErasedScope, Unconfirmed } from '../log/erasure-roll-call.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { mayStillBeStored } from '../log/store-waits.ts';
import { atAll, type Call } from '../peers/calls/api.ts';
import type { Services } from '../services.ts';
import type { Remaining } from './databases.ts';
import { inSteps } from './steps.ts';

/**
 * Resolves when the erased rows have left the files of this server and of the others that answer. The result names the
 * remaining servers, and the folders of servers and brokers that no erasure reaches.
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

interface Linked {
  readonly ids: readonly string[];
  readonly copies: readonly string[];
}

export function storeEraser(services: Services, serving: Promise<void>): EraseStores {
  const eraseLinked = linkedEraser(services);
  const answer = (scope: ErasedScope): Promise<void> => eraseForOthers(services, scope);
  // The host decides what a failed start means.
  serving.then(() => services.others?.rollCall.serve(answer)).catch(() => {});
  return async (scope) => {
    const linked = await eraseLinked(scope);
    const unconfirmed = await askOthers(services, scope, linked.ids);
    const { copies = [], silentBrokers = [] } =
      (await services.copiesAtBrokers?.(topicsOf(services, scope))) ?? {};
    return {
      copies: [...linked.copies, ...copies],
      remaining: [
        ...silentBrokers.map((id) => `broker ${id} answers`),
        ...unconfirmed.map(cureOf),
      ].map((cure) => ({ topic: '(copies)', records: 0, until: `${cure}, and you erase again` })),
    };
  };
}

/** For this server, and for the peers that its links reach. */
function linkedEraser(services: Services): Call<ErasedScope, Linked> {
  const { shares, serverId, storeWaits } = services;
  // The erasure has waited for the stores that it has changed. But a repeated one finds nothing left to change.
  if (shares === undefined)
    return async (scope) => {
      await storeWaits.unlessDiskHangs(eraseOwn(services, scope, whenErasedIfDue));
      return { ids: [], copies: await copiesOf(services, scope) };
    };

  const eraseAtAll = atAll(services, 'erase stores', async (scope: LinkedScope) => {
    await eraseForOthers(services, scope);
    if (!scope.wantsCopies) return serverId;
    const copies = await copiesOf(services, scope);
    return { serverId, copies: copies.map((path) => `${path} on ${shares.address}`) };
  });
  return async (scope) => {
    const answers = await eraseAtAll({ ...scope, wantsCopies: true });
    return {
      ids: answers.map((it) => (typeof it === 'string' ? it : it.serverId)),
      copies: answers.flatMap((it) => (typeof it === 'string' ? [] : it.copies)),
    };
  };
}

async function eraseForOthers(services: Services, scope: ErasedScope): Promise<void> {
  const { shares, storeWaits } = services;
  doubtLeaders(services, scope);
  const erased = eraseOwn(services, scope, (it) =>
    scope.isOfEvent ? whenErasedIfDue(it) : it.whenErased(),
  );
  const explained = Promise.all([erased, forgetEvents(services, scope)]).catch((cause: unknown) => {
    // The server stops, and so is no longer waited for.
    if (cause instanceof ClientClosed) throw cause;
    throw mayStillBeStored(shares?.address, messageOf(cause), { cause });
  });
  await storeWaits.unlessDiskHangs(explained);
}

/** A former leader that is cut off from its cluster still answers, with a log that ends in front of the erasure. */
function doubtLeaders({ logs }: Services, { room, except = [], isOfEvent }: ErasedScope): void {
  for (const { partition } of [logs.state, ...logs.all()]) {
    const { client, hasRows } = partition;
    if (except.includes(client.topic) || (isOfEvent && hasRows)) continue;
    if (room === undefined || logs.isInPartition(room, client)) partition.doubtLeader();
  }
}

/** A server has recent events in memory until it reads the erasure. */
async function forgetEvents({ logs }: Services, { room, except = [] }: ErasedScope): Promise<void> {
  await inSteps(logs.all(), async ({ partition }) => {
    const { client, hasRows, hasCaughtUp } = partition;
    if (hasRows || !hasCaughtUp || except.includes(client.topic)) return;
    if (room !== undefined && !logs.isInPartition(room, client)) return;
    await partition.sync().catch((error: unknown) => {
      if (!partition.changes.isClosed) throw error;
    });
  });
}

async function askOthers(
  { others }: Services,
  scope: ErasedScope,
  doneIds: readonly string[],
): Promise<readonly Unconfirmed[]> {
  if (others === undefined) return [];
  const { list, fence, rollCall } = others;
  const listed = await list.others();
  fence.announce();
  const unconfirmed = await rollCall.ask(scope, doneIds, listed);
  for (const { server, address, cause } of unconfirmed)
    if (cause === 'silent')
      await list.noteMissed(
        listed.find((it) => it.server === server) ?? { server, place: address },
      );
  return unconfirmed;
}

function cureOf({ address, cause }: Unconfirmed): string {
  const server = `the room server ${address}`;
  if (cause === 'silent') return `${server} answers or has been missed for an hour`;
  if (cause === 'late') return `${server} has caught up`;
  if (cause === 'outdated') return `${server}, which cannot confirm erasures, is upgraded`;
  return `${server} is mended: ${cause.error}`;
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
