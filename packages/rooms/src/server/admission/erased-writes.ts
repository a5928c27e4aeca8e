/** Finds the lost writes that an erasure would have taken if the restore had not lost them (log/lost-versions.ts). */
import { joinName, tableOfKey } from '../../queries/tables.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { deletedMs } from '../log/history.ts';
import type { LogRecord, WriteName } from '../log/log-record.ts';
import {
  areRowsErased,
  forgetHeir,
  formerAuthorsOf,
  isEventErased,
  noteFormerAuthors,
  noteUnknownAuthors,
} from '../log/lost-versions.ts';
import { RECENT_RESTORE_MS, restoredMsOf } from '../log/restore-time.ts';
import { authorTagOf } from '../log/secret-hashes.ts';
import type { Changer } from './event-lookup.ts';
import type { Prover } from './proofs.ts';
import { replacedBy } from './provenance.ts';
import type { SentWrite } from './validate-form.ts';

/** 'doubtful': somebody was erased since, and nothing tells who had written the row before. */
export type RowFate = 'erased' | 'doubtful' | 'clear';

/** For a lost write of a row with a value. `row` is the present one. */
export async function fateOfRow(
  sender: Prover & Changer,
  partition: FollowedPartition,
  write: SentWrite,
  row: LogRecord | undefined,
): Promise<RowFate> {
  const { logs } = sender.services;
  const { topic, room } = write;
  const key = write.key!;
  const acceptedMs = write.acceptedMs!;
  const place = { topic, table: joinName(topic, tableOfKey(key)) };
  const replaced = replacedBy(sender, write);
  if (replaced === 'nothing') return 'clear';
  if (replaced !== undefined) {
    const version = { room, key, acceptedMs, tag: authorTagOf(logs, sender.author) };
    const isBack =
      row?.acceptedMs === replaced.acceptedMs && authorTagOf(logs, row.author) === replaced.tag;
    // A lost mutation has run again, perhaps without the versions that it had first read.
    if (isBack && !(row.group && row.acceptedMs < row.timestampMs)) {
      await forgetHeir(logs, topic, version);
      return 'clear';
    }
    const earlier = await formerAuthorsOf(logs, topic, { room, key, ...replaced });
    const authors = [...new Set([replaced.tag, ...earlier])];
    // A refused write needs the note, too, because the next one may have been written on it.
    if (await isReallyLost(sender, partition, write))
      await noteFormerAuthors(logs, topic, version, authors);
    for (const author of authors)
      if (await areRowsErased(logs, place, author, acceptedMs)) return 'erased';
  }
  return (await areRowsErased(logs, place, '', acceptedMs)) ? 'doubtful' : 'clear';
}

/** For a write with a valid provenance. Notes count against no quota, so a page's claim must not be enough for one. */
const isReallyLost = async (
  { writer }: Prover,
  partition: FollowedPartition,
  { room, sequence }: SentWrite,
): Promise<boolean> =>
  (await partition.ask(({ writes }) => writes.find(room, writer.key, sequence))) === undefined;

/**
 * For a lost row that is about to be stored. If it does not tell which version it has replaced, a later erasure has to name it.
 * Any page can send such a write, so it counts only after a restore that the broker has noted.
 */
export async function noteIfUnlinked(
  sender: Prover & Changer,
  partition: FollowedPartition,
  write: SentWrite,
): Promise<void> {
  if (replacedBy(sender, write) !== undefined) return;
  const { logs, clock } = sender.services;
  const acceptedMs = write.acceptedMs!;
  const restoredMs = await restoredMsOf(partition);
  if (restoredMs < acceptedMs || clock.wallTimeMs() - restoredMs > RECENT_RESTORE_MS) return;
  const tag = authorTagOf(logs, sender.author);
  await noteUnknownAuthors(logs, write.topic, {
    room: write.room,
    key: write.key!,
    acceptedMs,
    tag,
  });
}

/** For a lost edit whose event is not back. `event` is the write that has made the event. */
export async function isOfErasedEvent(
  { services: { logs } }: Prover,
  edit: SentWrite,
  event: WriteName,
): Promise<boolean> {
  const author = event.writer.slice(0, event.writer.lastIndexOf('|'));
  if (edit.acceptedMs! <= ((await deletedMs(logs, edit, author)) ?? -1)) return true;
  const { position, first } = edit.target!;
  for (const name of [event, position, first])
    if (name && (await isEventErased(logs, edit.topic, edit.room, name))) return true;
  return false;
}
