/**
 * A row that comes from a database by a copy, a reconciliation or plain SQL has no author, so it may be anybody's. Once it is
 * deleted, each erasure of an author takes its versions. The store has no list of them, so this reads the log.
 */
import type { FollowedPartition } from '../log/followed-partition.ts';
import type { LogRecord } from '../log/log-record.ts';
import { readOnward } from '../log/read-onward.ts';
import type { Services } from '../services.ts';

/** By room and key, the offset of a row's last tombstone. */
type Deletions = Map<string, Map<string, number>>;

export interface DeletedRows {
  readonly rooms: Deletions;
  /** The number of their versions without an author. */
  records: number;
}

export async function deletedRowsOf(
  { followedRows, logs }: Services,
  partition: FollowedPartition,
  end: number,
): Promise<DeletedRows> {
  const found: DeletedRows = { rooms: new Map(), records: 0 };
  if (!partition.hasRows || !followedRows.mayExist) return found;
  const all: Deletions = new Map();
  let lastDeletion = 0;
  await visitRows(partition, end, (row) => {
    if (row.value !== null || !logs.isInPartition(row.room, partition.client)) return;
    add(all, row, row.offset);
    lastDeletion = row.offset;
  });
  await visitRows(partition, lastDeletion, (row) => {
    const deletedAt = all.get(row.room)?.get(row.key!) ?? -1;
    if (row.offset > deletedAt || row.value === null || row.author !== null) return;
    if (row.group?.table === undefined && !followedRows.has(partition.client.topic, row)) return;
    add(found.rooms, row, deletedAt);
    found.records++;
  });
  return found;
}

function add(deletions: Deletions, { room, key }: LogRecord, offset: number): void {
  deletions.set(room, (deletions.get(room) ?? new Map<string, number>()).set(key!, offset));
}

async function visitRows(
  partition: FollowedPartition,
  end: number,
  visit: (row: LogRecord) => void,
): Promise<void> {
  for (let from = partition.logStart; from < end;) {
    const { records, next } = await readOnward(partition, from);
    for (const record of records)
      if (record.offset < end && record.mark === undefined && record.key) visit(record);
    from = next;
  }
}
