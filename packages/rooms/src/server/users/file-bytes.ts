/** Counts the bytes of files in one partition. A file counts for as long as it is kept, which is beyond its last reference. */
import type { App } from '../../app/rules.ts';
import type { FileEntry, FileVisitor } from '../../store/state/files.ts';
import { wasUsedSince } from '../log/file-records.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { Usage } from './stored-bytes.ts';

/** The entry of a file takes about as long to count as so many items of a list. */
const ITEMS_PER_FILE = 64;

export function isCounted(
  app: App,
  partition: FollowedPartition,
  room: string,
  entry: FileEntry,
): boolean {
  const nowMs = partition.client.cluster.host.clock.wallTimeMs();
  if (!wasUsedSince(entry, nowMs - app.limits.unusedFileMs)) return false;
  if (entry.lastOffset > partition.askNow(({ rooms }) => rooms.get(room).deletedAt)) return true;
  // The deletion of a room erases its files. That of a stream has the same mark, but leaves them to the collector.
  return !partition.hasRows && app.rulesOf(room)?.streams !== undefined;
}

export async function fileUsage(
  app: App,
  partition: FollowedPartition,
  of: { readonly room: string } | { readonly owner: string },
): Promise<Usage> {
  const usage = { bytes: 0, items: 0 };
  const add: FileVisitor = (room, entry) => {
    usage.items += ITEMS_PER_FILE;
    if (isCounted(app, partition, room, entry)) usage.bytes += entry.quotaBytes;
  };
  await partition.ask(({ files }) =>
    'room' in of ? files!.ofRoom(of.room, add) : files!.ofOwner(of.owner, add),
  );
  return usage;
}
