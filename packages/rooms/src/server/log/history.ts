/** Compares what a page was once told with the log as it is now, which may have been restored from a backup. */
import type { FromServer, MessageOf, Receipt } from '../../wire/messages.ts';
import type { FollowedPartition } from './followed-partition.ts';
import type { RoomLogs } from './room-logs.ts';

export type Verification = Omit<MessageOf<FromServer, 'verified'>, 'type' | 'id'>;

export interface Claim {
  readonly topic: string;
  readonly room: string;
  /** A result of `writerKeyOf`. */
  readonly writer: string;
  readonly author: string;
  /** Newest first. */
  readonly receipts: readonly Receipt[];
}

/** A restore removes the end of a log. So behind a write that is there, all earlier ones are. */
export async function verify(logs: RoomLogs, claim: Claim): Promise<Verification> {
  const { partition } = logs.of(claim.topic, claim.room);
  // Only once, because the proof that the log lacks an offset can take a second.
  await partition.reach(Math.max(-1, ...claim.receipts.map(([, offset]) => offset)));
  const voidUpToMs = await deletedMs(partition, claim.room, claim.author);
  let lost = 0;
  for (const receipt of claim.receipts) {
    if (receipt[2] <= (voidUpToMs ?? -1) || !(await isLost(partition, claim, receipt))) break;
    lost++;
  }
  const isRecreated = lost > 0 && claim.receipts[0]![2] < ((await logs.createdMs(partition)) ?? 0);
  return { lost, ...(isRecreated && { isRecreated }), voidUpToMs };
}

/** Offsets repeat after a restore, so only the time tells whether a deletion, or an erasure of the author, has come after a write. */
export async function deletedMs(
  partition: FollowedPartition,
  room: string,
  author: string,
): Promise<number | undefined> {
  const [deletedAt, { erasedAt }] = await partition.ask((index) =>
    Promise.all([index.deletedAt(room), index.lastChanges(room, author)]),
  );
  const offset = Math.max(deletedAt, erasedAt);
  return offset < 0 ? undefined : (await partition.read(room, [offset])).records[0]?.timestampMs;
}

async function isLost(
  partition: FollowedPartition,
  { room, writer }: Claim,
  [sequence, offset]: Receipt,
): Promise<boolean> {
  const isInLog = offset < partition.nextOffset;
  const found = await partition.ask((index) => index.write(room, writer, sequence));
  if (typeof found === 'object') return false;
  if (!isInLog) return true;
  if (offset < partition.logStart) return false;
  if (offset >= partition.wholeFrom) return true;
  // The index was built after compaction or an erasure. What these have removed leaves a gap, and no other record.
  return (await partition.readAll([offset])).some(({ mark }) => mark !== 'gap');
}
