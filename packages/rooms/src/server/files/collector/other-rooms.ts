/**
 * Finds references to a room's files in other rooms, as after a row from Postgres has moved. They permit no download, but the app can
 * repair them only while the bytes are there.
 */
import { isReferenced } from '../../log/file-records.ts';
import { atPartition, type InPartition } from '../../peers/calls/api.ts';
import type { Services } from '../../services.ts';

export interface SomeFiles {
  readonly room: string;
  readonly ids: readonly string[];
}

/** Resolves with the ids of the files to which another room refers, and warns of them. */
export type OtherRoomsSearch = (files: SomeFiles) => Promise<ReadonlySet<string>>;

export function createOtherRoomsSearch(services: Services): OtherRoomsSearch {
  const { logs, otherTopics, warnings } = services;
  const searchIn = atPartition(services, 'files in other rooms', (it: InPartition & SomeFiles) =>
    referencesIn(services, it),
  );
  return async (files) => {
    const found = new Map<string, string>();
    if (files.ids.length === 0) return new Set();
    for (const topic of await otherTopics.followAll())
      for (const place of logs.allPartitionsOf(topic))
        for (const [id, room] of await searchIn({ ...place, ...files })) found.set(id, room);
    for (const [file, room] of found)
      warnings.warn(
        'a record refers to a file of another room, so nobody can download it there: copy it with `readFile` and `attach`, and store the new reference',
        { file, room, attachedIn: files.room },
      );
    return new Set(found.keys());
  };
}

/** A partition that is up to date makes no request to the broker, because a file stays for `unusedFileMs` and is then looked for twice more. */
async function referencesIn(
  { logs }: Services,
  { room: own, ids, ...place }: InPartition & SomeFiles,
): Promise<[id: string, room: string][]> {
  const { partition } = logs.logAt(place);
  const known: [string, string][] = [];
  const found: [string, string][] = [];
  if (!partition.isUpToDate) await partition.sync();
  for (const id of ids)
    await partition.ask(({ files }) => files!.roomsOf(id, (room) => known.push([id, room])));
  for (const [id, room] of known)
    if (room !== own && (await isReferenced(partition, room, id))) found.push([id, room]);
  return found;
}
