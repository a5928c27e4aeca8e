/**
 * Lists the files of an erasure before their records go, because it may be postponed or interrupted. A file without bytes leaves no
 * other trace once the index is rebuilt. Each id waits in a row of the state topic.
 */
import { referencesIn } from '../../files/find-references.ts';
import { idInFileKey, isOwnerOf } from '../../files/identity.ts';
import { firstOffsetOf } from '../../store/state/files.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import { rowsIn } from '../log/room-rows.ts';
import { atPartition, type InPartition } from '../peers/calls/api.ts';
import type { Services } from '../services.ts';
import { inSteps, visitAt } from './steps.ts';

/** A room of the state topic that no page can name. The key of each row is a `ListedFile` as JSON. */
const LISTED = '\u0000listed-files';

const EVENTS_PER_STEP = 1000;

export interface ListedFile {
  /** Whether the file goes with its room or with its owner. */
  readonly type: 'room' | 'owner';
  readonly room: string;
  readonly id: string;
}

const keyOf = ({ type, room, id }: ListedFile): string => JSON.stringify({ type, room, id });

const writeRows = (
  { logs }: Services,
  files: readonly ListedFile[],
  value: string | null,
): Promise<void> => inSteps(files, (file) => logs.changeState(LISTED, keyOf(file), () => value));

export const listFiles = (
  services: Services,
  type: ListedFile['type'],
  files: readonly Omit<ListedFile, 'type'>[],
): Promise<void> =>
  writeRows(
    services,
    files.map((file) => ({ ...file, type })),
    '{}',
  );

export const unlistFiles = (services: Services, files: readonly ListedFile[]): Promise<void> =>
  writeRows(services, files, null);

export function listedFiles(
  { logs }: Services,
  matches: (file: ListedFile) => boolean,
): Promise<ListedFile[]> {
  const { partition } = logs.state;
  return partition.whenSynced(async () => {
    const files: ListedFile[] = [];
    for await (const rows of rowsIn(partition, LISTED))
      files.push(...rows.map(({ key }) => JSON.parse(key!) as ListedFile).filter(matches));
    return files;
  });
}

/** For an app with `retiredFiles`. After a failure, the next start tries again. */
export async function dropListed(services: Services): Promise<void> {
  try {
    await unlistFiles(services, await listedFiles(services, () => true));
  } catch (error) {
    if (!services.logs.state.partition.changes.isClosed)
      services.warnings.warn('the notes about retired files cannot be removed now', { error });
  }
}

export async function listFilesOfRoom(
  services: Services,
  topics: readonly string[],
  room: string,
): Promise<void> {
  for (const topic of topics) {
    const { partition } = services.logs.of(topic, room);
    const ids = await partition.whenSynced(() => idsIn(partition, room));
    await writeRows(
      services,
      ids.map((id) => ({ type: 'room', room, id })),
      '{}',
    );
  }
}

/** For a version with files. It takes those that had a reference before the offset `end`. */
export async function listIndexedFiles(
  services: Services,
  partition: FollowedPartition,
  room: string,
  end: number = Infinity,
): Promise<void> {
  const found: Omit<ListedFile, 'type'>[] = [];
  await partition.whenSynced(() =>
    partition.ask(({ files }) =>
      files!.ofRoom(room, (_, entry) => {
        if (firstOffsetOf(entry) < end) found.push({ room, id: idInFileKey(entry.key) });
      }),
    ),
  );
  await listFiles(services, 'room', found);
}

/** Anybody's record may refer to the owner's files. So a version without files, which has no index of them, reads all rooms. */
export function ownedFileLister(services: Services): (owner: string) => Promise<void> {
  const { logs, otherTopics } = services;
  const listIn = atPartition(
    services,
    'list files of owner',
    (it: InPartition & { readonly owner: string }) => {
      const { partition } = logs.logAt(it);
      return partition.whenSynced(async () => {
        if (services.files) {
          const found: Omit<ListedFile, 'type'>[] = [];
          await partition.ask(({ files }) =>
            files!.ofOwner(it.owner, (room, { key }) => found.push({ room, id: idInFileKey(key) })),
          );
          await listFiles(services, 'owner', found);
          return;
        }
        for (const room of await partition.ask(({ rooms }) => [...rooms.names()])) {
          const ids = (await idsIn(partition, room)).filter((id) => isOwnerOf(it.owner, id));
          await writeRows(
            services,
            ids.map((id) => ({ type: 'owner', room, id })),
            '{}',
          );
        }
      });
    },
  );
  return async (owner) => {
    for (const topic of await otherTopics.followAll())
      for (const place of logs.allPartitionsOf(topic)) await listIn({ ...place, owner });
  };
}

/** The files to which the room's present rows or events refer. */
async function idsIn(partition: FollowedPartition, room: string): Promise<string[]> {
  const ids = new Set<string>();
  const visit = ({ value }: LogRecord): void => {
    for (const { file } of referencesIn(value)) ids.add(file.id);
  };
  if (partition.hasRows) for await (const rows of rowsIn(partition, room)) rows.forEach(visit);
  else await visitEvents(partition, room, visit);
  return [...ids];
}

async function visitEvents(
  partition: FollowedPartition,
  room: string,
  visit: (record: LogRecord) => void,
): Promise<void> {
  const range = { after: -1, before: partition.nextOffset };
  for (;;) {
    const offsets = await partition.ask(({ events }) =>
      events.offsets(room, range, EVENTS_PER_STEP, 'oldest'),
    );
    if (offsets.length === 0) return;
    const values = await partition.ask(({ events }) =>
      offsets.flatMap((it) => events.valueAt(room, it) ?? []),
    );
    await visitAt(partition, new Set(values), visit);
    range.after = offsets.at(-1)!;
  }
}
