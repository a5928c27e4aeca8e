/**
 * A version of the app without `files` has neither the store nor the index of the files that other versions have left. So its
 * erasures leave notes in the state topic, and the next server with files carries them out.
 */
import { SWEEPS } from '../files/collector/collector.ts';
import { countRows } from '../log/room-rows.ts';
import { atRoom } from '../peers/calls/api.ts';
import type { Services } from '../services.ts';
import {
  eraseFilesOfRoom,
  eraseUnreferenced,
  type EraseFilesOfOwner,
  type Kept,
} from './attachments.ts';
import { UnfinishedErasures } from './unfinished.ts';

/** A room of the state topic that no page can name. */
const POSTPONED = '\u0000postponed';

export const UNTIL_FILES_RUN = 'a version of the app with `files` runs';

type InRoom =
  | { readonly type: 'room'; readonly room: string; readonly storedUpToMs: number }
  | { readonly type: 'file'; readonly room: string; readonly id: string };

type Postponed =
  | InRoom
  | {
      readonly type: 'owner';
      readonly owner: string;
      readonly kept: Kept;
      readonly storedUpToMs: number;
    };

/** Whether only other versions of the app have files. Each of those has noted the time of a sweep at its first start. */
export async function lacksItsFiles({ files, logs }: Services): Promise<boolean> {
  const { partition } = logs.state;
  return !files && (await partition.despiteDamage(() => countRows(partition, SWEEPS))) > 0;
}

export const hasHadFiles = async (services: Services): Promise<boolean> =>
  services.files !== undefined || lacksItsFiles(services);

/** A repeated call replaces its earlier note. */
export async function postpone({ logs, warnings }: Services, erasure: Postponed): Promise<void> {
  const key = JSON.stringify({ ...erasure, storedUpToMs: undefined });
  await logs.changeState(POSTPONED, key, () => JSON.stringify(erasure));
  warnings.warn(
    `an erasure leaves attached files until ${UNTIL_FILES_RUN}: declare \`files\` on at least one topic, and give the servers their former store`,
    {},
  );
}

/** For a server with files. It rejects if the server does not start, or when it closes. */
export async function erasePostponed(
  services: Services,
  eraseOfOwner: EraseFilesOfOwner,
  ready: Promise<unknown>,
): Promise<never> {
  const eraseInRoom = atRoom(services, 'erase postponed files', async (it: InRoom) =>
    it.type === 'file'
      ? eraseUnreferenced(services, it.room, new Set([it.id]))
      : eraseFilesOfRoom(
          services,
          await services.otherTopics.followAll(),
          it.room,
          it.storedUpToMs,
        ),
  );
  const erase = async (it: Postponed): Promise<boolean> => {
    if (it.type === 'owner') return (await eraseOfOwner(it.owner, it.kept, it.storedUpToMs)) === 0;
    if (it.type === 'room' || it.type === 'file') return eraseInRoom(it);
    throw new Error('a later version has begun it');
  };
  await ready;
  return new UnfinishedErasures(services, POSTPONED).watch(async (it: Postponed) =>
    (await erase(it)) ? undefined : 'another copy of the app has claimed the store of files',
  );
}
