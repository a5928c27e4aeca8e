/** Compares what a page was once told with the log as it is now, which may have been restored from a backup. */
import { DENIED_MS, type FromServer, type MessageOf, type Receipt } from '../../wire/messages.ts';
import type { RareWarnings } from '../rare-warnings.ts';
import type { FollowedPartition } from './followed-partition.ts';
import { reportIfDoubtful, reportIfUnnoted } from './restore-reports.ts';
import type { RoomLogs } from './room-logs.ts';

/** A room of the state topic that no page can name. Its rows have the times of erasures, by `TOPIC|AUTHOR`. */
const ERASURES = '\u0000erasures';

export type Verification = Omit<MessageOf<FromServer, 'verified'>, 'type' | 'id'>;

export interface Claim {
  readonly topic: string;
  readonly room: string;
  /** A result of `writerKeyOf`. */
  readonly writer: string;
  readonly author: string;
  /** Newest first. */
  readonly receipts: readonly Receipt[];
  /** The author may not read the room, and so must not learn whether it was deleted. */
  readonly isDenied?: boolean;
  /** As in the message `verify`. */
  readonly ignoresDeletion?: boolean | undefined;
}

/**
 * A restore removes the end of a log. So behind a write that is there, all earlier ones are.
 *
 * @param shortened - the partitions that were proven, on this connection, to end in front of one of the page's writes
 */
export async function verify(
  logs: RoomLogs,
  claim: Claim,
  warnings: RareWarnings,
  shortened: WeakSet<FollowedPartition>,
): Promise<Verification> {
  const { partition } = logs.of(claim.topic, claim.room);
  const highest = Math.max(-1, ...claim.receipts.map(([, offset]) => offset));
  // The proof that the log lacks an offset can take a second. One covers all that the page has written before it.
  if (!shortened.has(partition)) {
    if (!(await partition.reach(highest))) shortened.add(partition);
  } else if (highest >= partition.nextOffset) await partition.sync();
  const voidUpToMs = await deletedMs(logs, claim, claim.author);
  const lane = { partition, room: claim.room };
  let lost = 0;
  for (const receipt of claim.receipts) {
    if (receipt[2] <= (voidUpToMs ?? -1)) break;
    const fate = await fateOf(partition, claim, receipt);
    if (fate === 'compacted') void reportIfDoubtful(warnings, lane, receipt[2]);
    if (fate !== 'lost') break;
    lost++;
  }
  if (claim.isDenied)
    return { lost, ...(lost > 0 && { isRecreated: true }), voidUpToMs: DENIED_MS };
  const isRecreated = lost > 0 && claim.receipts[0]![2] < ((await logs.createdMs(partition)) ?? 0);
  if (lost > 0 && !isRecreated) void reportIfUnnoted(warnings, lane);
  return { lost, ...(isRecreated && { isRecreated }), voidUpToMs };
}

/** Offsets repeat after a restore, so only the time tells whether a deletion, or an erasure of the author, has come after a write. */
export async function deletedMs(
  logs: RoomLogs,
  { topic, room, isDenied, ignoresDeletion }: Omit<Claim, 'writer' | 'author' | 'receipts'>,
  author: string,
): Promise<number | undefined> {
  const { partition } = logs.of(topic, room);
  const offset = await partition.ask(({ rooms, events }) =>
    Math.max(
      isDenied || ignoresDeletion ? -1 : rooms.get(room).deletedAt,
      events.erasedAt(room, author),
    ),
  );
  const [mark] = offset < 0 ? [] : (await partition.read(room, [offset])).records;
  const erasureMs = await erasedMs(logs, topic, author);
  return mark ? Math.max(mark.timestampMs, erasureMs ?? 0) : erasureMs;
}

/** When the author was last erased in the topic. */
export const erasedMs = async (
  logs: RoomLogs,
  topic: string,
  author: string,
): Promise<number | undefined> =>
  (await logs.state.partition.row(ERASURES, `${topic}|${author}`))?.timestampMs;

/** An erasure leaves no mark in a room where a restore has lost all of the author's records. Pages still have these. */
export const noteErasure = (logs: RoomLogs, topic: string, author: string): Promise<void> =>
  logs.changeState(ERASURES, `${topic}|${author}`, () => '{}');

async function fateOf(
  partition: FollowedPartition,
  claim: Claim,
  [sequence, offset, acceptedMs]: Receipt,
): Promise<'stored' | 'compacted' | 'erased' | 'lost'> {
  const { room, writer } = claim;
  const isInLog = offset < partition.nextOffset;
  const found = await partition.ask((store) => store.writes.find(room, writer, sequence));
  if (typeof found === 'object') return 'stored';
  if (!isInLog) return 'lost';
  if (offset < partition.logStart) return 'stored';
  if (partition.knowsWriteAt(offset)) return 'lost';
  // The store was built after compaction or an erasure. What these have removed leaves a gap, and no other record.
  if ((await partition.readAll([offset])).some(({ mark }) => mark !== 'gap')) return 'lost';
  if (!partition.hasRows) return (await mayBeErased(partition, claim, offset)) ? 'erased' : 'lost';
  const isOther = await partition.landmarks?.isOtherThan({ writer, sequence }, offset, acceptedMs);
  return isOther ? 'lost' : 'compacted';
}

/**
 * Nothing compacts events, and only the deletion of its room or the erasure of its author takes a write without a trace
 * (erased-events.ts). Without these, a gap at a write's offset was another record, which took that offset after a restore.
 */
const mayBeErased = (
  partition: FollowedPartition,
  { room, author }: Claim,
  offset: number,
): Promise<boolean> =>
  partition.ask(
    ({ rooms, events }) =>
      Math.max(rooms.get(room).deletedAt, events.erasedAt(room, author)) > offset,
  );
