/**
 * A version of a row of a synced table may be anybody's, because the bridge merges changes and names only the author of the last.
 * So may a row that the database has published without an author. Once such a version is replaced or deleted, each erasure of an
 * author takes it, with the other earlier versions of its row.
 *
 * The store has no list of them, so this reads the log. The state topic notes how far, and the next erasure goes on from there.
 */
import { utf8Decode } from '@odradek/protocol/core';
import type { RoomStore } from '../../store/state/room-store.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { LogRecord } from '../log/log-record.ts';
import { readOnward } from '../log/read-onward.ts';
import type { InPartition } from '../peers/calls/api.ts';
import type { Services } from '../services.ts';
import { visitAt } from './steps.ts';

/** A room of the state topic that no page can name. Its keys are `TOPIC/PARTITION`, and its values are `Searched` as JSON. */
const SEARCHED = '\u0000searched rows';

/** The versions that were replaced below the offset `end` are dealt with. */
interface Searched {
  readonly topicId: string;
  readonly end: number;
}

export interface ReplacedRows {
  /** By room and key, the offset below which the versions of a row go. */
  readonly rooms: ReadonlyMap<string, ReadonlyMap<string, number>>;
  /** The number of the versions that were the reason, apart from the erased author's own. */
  readonly records: number;
  /** For `noteSearched`. Undefined if there was nothing to read. */
  readonly searched?: Searched;
}

const keyOf = ({ topic, partition }: InPartition): string => `${topic}/${partition}`;

export async function replacedRowsOf(
  services: Services,
  partition: FollowedPartition,
  author: string,
  end: number,
): Promise<ReplacedRows> {
  const rooms = new Map<string, Map<string, number>>();
  if (!partition.hasRows || !services.followedRows.mayExist) return { rooms, records: 0 };
  const start = await startOf(services, partition, end);
  if (start === end) return { rooms, records: 0 };
  let records = 0;
  const judge = (store: RoomStore, version: LogRecord): void => {
    const before = erasedBelow(services, partition, store, version);
    if (before === undefined) return;
    const rows = rooms.get(version.room) ?? new Map<string, number>();
    rooms.set(version.room, rows.set(version.key!, Math.max(before, rows.get(version.key!) ?? 0)));
    if (version.author !== author) records++;
  };
  // The versions that were the present ones at `start`, and have been replaced since.
  const earlier = new Set<number>();
  for (let from = Math.max(start, partition.logStart); from < end;) {
    const read = await readOnward(partition, from);
    const rows = read.records.filter(
      ({ offset, mark, key, room }) =>
        offset < end &&
        mark === undefined &&
        key &&
        services.logs.isInPartition(room, partition.client),
    );
    await partition.ask((store) => rows.forEach((row) => judge(store, row)));
    for (const { room, key } of start > 0 ? rows : []) {
      let last = -1;
      const see = (offset: number): void =>
        void (offset < start && (last = Math.max(last, offset)));
      await partition.ask((store) => store.versions(room, [key!], see));
      if (last >= 0) earlier.add(last);
    }
    from = read.next;
  }
  await visitAt(partition, earlier, (version) => partition.ask((store) => judge(store, version)));
  return { rooms, records, searched: { topicId: partition.topicId, end } };
}

/** To be called when the brokers have been asked to erase what was found, and can do so. */
export const noteSearched = (
  { logs }: Services,
  place: InPartition,
  searched: Searched,
): Promise<void> => logs.changeState(SEARCHED, keyOf(place), () => JSON.stringify(searched));

async function startOf(
  { logs }: Services,
  { client, topicId }: FollowedPartition,
  end: number,
): Promise<number> {
  const state = logs.state.partition;
  const note = await state.whenSynced(() => state.row(SEARCHED, keyOf(client)));
  const searched = note?.value ? (JSON.parse(utf8Decode(note.value)) as Searched) : undefined;
  return searched && searched.topicId === topicId && searched.end <= end ? searched.end : 0;
}

/** Undefined if this version is no reason to erase anything. */
function erasedBelow(
  { followedRows }: Services,
  { client }: FollowedPartition,
  { rooms, rows }: RoomStore,
  version: LogRecord,
): number | undefined {
  const { room, offset, value, author, group } = version;
  const key = version.key!;
  if (value === null || offset < rooms.get(room).deletedAt) return undefined;
  if (rows.offsetOf(room, key) === offset) return undefined;
  const row = rows.get(room, key, true);
  const present = row && new LogRecord({ room, row });
  const isOfTable = group?.table !== undefined || followedRows.has(client.topic, version);
  const isAnybodys =
    isOfTable || (author === null && (isAnonymousChange(version) || isAnonymousChange(present)));
  // The store drops old tombstones.
  return isAnybodys ? (present?.offset ?? offset + 1) : undefined;
}

/** Pages and server code name a writer, and Kafka programs have no seal. */
const isAnonymousChange = (record: LogRecord | undefined): boolean =>
  record?.author === null && record.writer === undefined && record.isSealed;
