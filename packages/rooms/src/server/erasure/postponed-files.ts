/**
 * A version of the app without `files` has neither the store nor the index of the files that other versions have left. So its
 * erasures leave notes in the state topic, and the next server with files carries them out. A deployment does the same while
 * another copy of the app has the first claim to the store (files/collector/store-claim.ts).
 */
import { SWEEPS } from '../files/collector/collector.ts';
import { countRows, rowsIn } from '../log/room-rows.ts';
import { atPartition, atRoom, type InPartition } from '../peers/calls/api.ts';
import type { Services } from '../services.ts';
import {
  eraseFilesOfRoom,
  eraseUnreferenced,
  type EraseFilesOfOwner,
  type Kept,
  type LogEnds,
} from './attachments.ts';
import { POSTPONED } from './file-barrier.ts';
import { inSteps } from './steps.ts';
import { UnfinishedErasures, hasNote } from './unfinished.ts';

export const UNTIL_FILES_RUN = 'a version of the app with `files` runs';
export const UNTIL_STORE_IS_OWN = 'no other copy of the app has claimed the store of files';

type InRoom =
  | { readonly type: 'room'; readonly room: string; readonly sparesReferenced?: true }
  | { readonly type: 'file'; readonly room: string; readonly id: string };

type Postponed =
  | InRoom
  | {
      readonly type: 'owner';
      readonly owner: string;
      readonly kept: Kept;
      readonly ends?: LogEnds;
    };

/** Whether only other versions of the app have files. Each of those has noted the time of a sweep at its first start. */
export async function lacksItsFiles({ app, files, logs }: Services): Promise<boolean> {
  const { partition } = logs.state;
  if (files || app.retiredFiles) return false;
  return (await partition.despiteDamage(() => countRows(partition, SWEEPS))) > 0;
}

export const hasHadFiles = async (services: Services): Promise<boolean> =>
  services.files !== undefined || lacksItsFiles(services);

/** Earlier notes have `storedUpToMs` and no `ends`. */
const keyOf = (erasure: Postponed): string =>
  JSON.stringify({ ...erasure, ends: undefined, storedUpToMs: undefined });

/** A repeated call replaces its earlier note. */
export async function postpone(
  { files, logs, warnings }: Services,
  erasure: Postponed,
): Promise<void> {
  await logs.changeState(POSTPONED, keyOf(erasure), () => JSON.stringify(erasure));
  warnings.warn(
    files
      ? `an erasure leaves attached files until ${UNTIL_STORE_IS_OWN}`
      : `an erasure leaves attached files until ${UNTIL_FILES_RUN}: declare \`files\` on at least one topic, and give the servers their former store. If you have deleted that store, set \`retiredFiles: true\` in the app`,
    {},
  );
}

export type PostponeFilesOfOwner = (owner: string, kept: Kept) => Promise<void>;

export function ownedFilePostponer(services: Services): PostponeFilesOfOwner {
  const { logs, otherTopics } = services;
  const endOf = atPartition(services, 'end for erasure', async (place: InPartition) => {
    const { partition } = logs.logAt(place);
    return { offset: await partition.endOffset(), topicId: partition.topicId };
  });
  return async (owner, kept) => {
    const ends: Record<string, number[]> = {};
    for (const topic of await otherTopics.followAll())
      for (const place of logs.allPartitionsOf(topic)) {
        const { topicId, offset } = await endOf(place);
        ends[topicId] ??= [];
        ends[topicId][place.partition] = offset;
      }
    await postpone(services, { type: 'owner', owner, kept, ends });
  };
}

/** For an app with `retiredFiles`. After a failure, the next start tries again. */
export async function dropPostponed({ logs, warnings }: Services): Promise<void> {
  const { partition } = logs.state;
  try {
    await partition.whenSynced(async () => {
      for await (const notes of rowsIn(partition, POSTPONED))
        await inSteps(notes, ({ key }) => logs.changeState(POSTPONED, key!, () => null));
    });
  } catch (error) {
    if (!partition.changes.isClosed)
      warnings.warn('the notes about retired files cannot be removed now', { error });
  }
}

/** For a server with files. It rejects if the server does not start, or when it closes. */
export async function erasePostponed(
  services: Services,
  eraseOfOwner: EraseFilesOfOwner,
  ready: Promise<unknown>,
): Promise<never> {
  const isNoted = (it: Postponed): Promise<boolean> => hasNote(services, POSTPONED, keyOf(it));
  const eraseInRoom = atRoom(services, 'erase postponed files', async (it: InRoom) =>
    it.type === 'file'
      ? eraseUnreferenced(services, it.room, new Set([it.id]))
      : eraseFilesOfRoom(services, await services.otherTopics.followAll(), it.room, {
          sparesReferenced: it.sparesReferenced ?? false,
          isStillWanted: () => isNoted(it),
        }),
  );
  const erase = async (it: Postponed): Promise<boolean> => {
    if (it.type === 'owner') {
      const { owner, kept, ends = {} } = it;
      return (await eraseOfOwner(owner, kept, { ends, isStillWanted: () => isNoted(it) })) === 0;
    }
    if (it.type === 'room' || it.type === 'file') return eraseInRoom(it);
    throw new Error('a later version has begun it');
  };
  await ready;
  return new UnfinishedErasures(services, POSTPONED).watch(async (it: Postponed) => {
    if ((await services.files!.claim.check()) !== 'later' && (await erase(it))) return undefined;
    throw new Error(`it waits until ${UNTIL_STORE_IS_OWN}`);
  });
}
