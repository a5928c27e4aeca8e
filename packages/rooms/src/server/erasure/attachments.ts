/**
 * Erases the files that records refer to, in an app with files. Each step can be repeated. The index names the files whose upload
 * has stored nothing yet, and the list of stored files those that the index has forgotten.
 */
import { idInFileKey, isOwnerOf } from '../../files/identity.ts';
import { joinName, tableOfKey } from '../../queries/tables.ts';
import { firstOffsetOf } from '../../store/state/files.ts';
import { firstReferrer, isReferenced } from '../log/file-records.ts';
import type { LogRecord } from '../log/log-record.ts';
import { atPartition, atRoom, type InPartition } from '../peers/calls/api.ts';
import type { Services } from '../services.ts';
import { listFiles, listedFiles, unlistFiles } from './listed-files.ts';
import { inSteps } from './steps.ts';
import { endIn, type RoomDeletion } from './unfinished.ts';

interface NamedFile {
  readonly room: string;
  readonly id: string;
}

/** The records whose files outlast the erasure of their owner. */
export interface Kept {
  /** Topics with all their tables. */
  readonly topics: readonly string[];
  /** Names of topics, or `TOPIC/TABLE`. */
  readonly tables: readonly string[];
}

/** Resolves with the number of files that stay because the store belongs to another copy of the app. */
async function eraseAll(
  services: Services,
  files: readonly NamedFile[],
  isNeeded: (file: NamedFile) => Promise<boolean>,
): Promise<number> {
  const { contents, claim, notices } = services.files!;
  if (files.length === 0) return 0;
  const mayErase = (await claim.check()) !== 'later';
  if (mayErase)
    await inSteps(files, async (file) => {
      if (!(await isNeeded(file))) await contents.erase(file.room, file.id);
    });
  await notices.announce(files);
  return mayErase ? 0 : files.length;
}

/** Erases those of the files to which no record refers. Resolves with false if it may not. */
export async function eraseUnreferenced(
  services: Services,
  room: string,
  ids: ReadonlySet<string>,
): Promise<boolean> {
  const topics = await services.otherTopics.followAll();
  const isNeeded = async ({ id }: NamedFile): Promise<boolean> => {
    for (const topic of topics) {
      const { partition } = services.logs.of(topic, room);
      if (await partition.whenSynced(() => isReferenced(partition, room, id))) return true;
    }
    return false;
  };
  const files = Array.from(ids, (id) => ({ room, id }));
  return (await eraseAll(services, files, isNeeded)) === 0;
}

interface Noted {
  /** Whether the erasure still has its note. Without that, the files just listed may be new (file-barrier.ts). */
  isStillWanted(): Promise<boolean>;
}

/** Comes after the room's deletion marks. `sparesReferenced` leaves the files to which later records have referred. */
export async function eraseFilesOfRoom(
  services: Services,
  topics: readonly string[],
  room: string,
  {
    sparesReferenced,
    isStillWanted,
    ends = [],
  }: Noted & { readonly sparesReferenced: boolean; readonly ends?: RoomDeletion['ends'] },
): Promise<boolean> {
  const ids = new Set<string>();
  const referenced = new Set<string>();
  for await (const { id } of services.files!.contents.list(room)) ids.add(id);
  for (const topic of topics) {
    const { partition } = services.logs.of(topic, room);
    await partition.whenSynced(() =>
      partition.ask(({ files, rooms }) =>
        files!.ofRoom(room, (_, entry) => {
          const deletedAt = Math.max(rooms.get(room).deletedAt, endIn(ends, partition) - 1);
          if (firstOffsetOf(entry) <= deletedAt) ids.add(idInFileKey(entry.key));
          if (entry.lastOffset > deletedAt) referenced.add(idInFileKey(entry.key));
        }),
      ),
    );
  }
  const listed = await listedFiles(services, (it) => it.type === 'room' && it.room === room);
  for (const { id } of listed) ids.add(id);
  if (!(await isStillWanted())) return true;
  if (sparesReferenced) for (const id of referenced) ids.delete(id);
  const files = Array.from(ids, (id) => ({ room, id }));
  const isErased = sparesReferenced
    ? await eraseUnreferenced(services, room, ids)
    : (await eraseAll(services, files, async () => false)) === 0;
  if (isErased) await unlistFiles(services, listed);
  else await listFiles(services, 'room', files);
  return isErased;
}

/** By the id of a topic, the offsets at which its partitions ended. */
export type LogEnds = Readonly<Record<string, readonly number[]>>;

/** Resolves as `eraseAll` does. Of the files without bytes, a postponed erasure takes those that are listed or have a reference before `ends`. */
export type EraseFilesOfOwner = (
  owner: string,
  kept: Kept,
  postponed?: Noted & { readonly ends: LogEnds },
) => Promise<number>;

interface OwnedIn extends InPartition {
  readonly owner: string;
  readonly ends: LogEnds | undefined;
}

export function ownedFileEraser(services: Services): EraseFilesOfOwner {
  const { logs, otherTopics } = services;
  const ownedIn = atPartition(services, 'files of owner', (it: OwnedIn) =>
    indexedFilesOf(services, it),
  );
  const isNeeded = atRoom(services, 'is file kept', (it: NamedFile & Kept) => isKept(services, it));
  return async (owner, kept, postponed) => {
    const files = new Map<string, NamedFile>();
    const add = ({ room, id }: NamedFile): void => void files.set(id + room, { room, id });
    for (const topic of await otherTopics.followAll())
      for (const place of logs.allPartitionsOf(topic))
        (await ownedIn({ ...place, owner, ends: postponed?.ends })).forEach(add);
    for await (const file of services.files!.contents.list())
      if (isOwnerOf(owner, file.id)) add(file);
    const listed = await listedFiles(
      services,
      (it) => it.type === 'owner' && isOwnerOf(owner, it.id),
    );
    listed.forEach(add);
    if (postponed && !(await postponed.isStillWanted())) return 0;
    const left = await eraseAll(services, [...files.values()], (file) =>
      isNeeded({ ...file, ...kept }),
    );
    if (left === 0) await unlistFiles(services, listed);
    else await listFiles(services, 'owner', [...files.values()]);
    return left;
  };
}

async function indexedFilesOf(
  { logs }: Services,
  { owner, ends, ...place }: OwnedIn,
): Promise<NamedFile[]> {
  const { partition } = logs.logAt(place);
  const found: NamedFile[] = [];
  await partition.whenSynced(() => {
    const end = ends ? (ends[partition.topicId]?.[place.partition] ?? 0) : Infinity;
    return partition.ask(({ files }) =>
      files!.ofOwner(owner, (room, entry) => {
        if (firstOffsetOf(entry) < end) found.push({ room, id: idInFileKey(entry.key) });
      }),
    );
  });
  return found;
}

/** It goes by the call's options, because after a crash nothing tells any more which of the rows the author had written. */
async function isKept(
  { logs, otherTopics }: Services,
  { room, id, topics, tables }: NamedFile & Kept,
): Promise<boolean> {
  for (const topic of await otherTopics.followAll()) {
    const { partition } = logs.of(topic, room);
    const isSpared = topics.includes(topic);
    const pick = ({ key }: LogRecord): true | undefined =>
      isSpared || tables.includes(joinName(topic, tableOfKey(key))) || undefined;
    if ((isSpared || partition.hasRows) && (await firstReferrer(partition, room, id, pick)))
      return true;
  }
  return false;
}
