/**
 * Decides about the writes that pages send again because a restored cluster has lost them. Pages return in any order, so
 * the time at which a write was first accepted decides: a lost write undoes nothing that was accepted after it. An update
 * waits for its lost row. See lost-basis.ts for rows with a view.
 */
import type { HeaderInput } from '@odradek/protocol';
import { tableOfRecord } from '../../app/tables.ts';
import { ID_HEADER, editOf } from '../../records/changes.ts';
import { FIRST_OFFSET_HEADER, PROOF_HEADER, RESTORED_HEADER } from '../../records/keys.ts';
import { earlyChangeOf, earlyMark, withEarlyChange } from '../log/early-changes.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { deletedMs } from '../log/history.ts';
import { eventAt } from '../log/identity.ts';
import { claimOfEvent, firstPositionKeyOf, textHeader, type LogRecord } from '../log/log-record.ts';
import { isEventErased } from '../log/lost-versions.ts';
import type { GroupMember } from '../log/writes/record-group.ts';
import {
  ServerOutdated,
  type Accepted,
  type Outcome,
  type Prepared,
  type Refused,
} from '../log/writes/write.ts';
import type { Asking } from '../users/rule-evaluator.ts';
import type { MaybePromise } from '../waiting.ts';
import { DELETION_UNDONE, isVisible } from './deletions.ts';
import { fateOfRow, isOfErasedEvent, noteIfUnlinked } from './erased-writes.ts';
import { eventOfPage, targetWriteOf, type Changer } from './event-lookup.ts';
import { endWait, waitForLostWrite } from './lost-waits.ts';
import { provenTarget, type Prover } from './proofs.ts';
import { provenEventOf } from './provenance.ts';
import { KEY_OUTDATED } from './renamed-references.ts';
import { hasProof } from './seen-basis.ts';
import type { FormerEvent, SentWrite } from './validate-form.ts';

type Verdict = Accepted | Prepared | Outcome;

/** A write that may have been in the log before. */
export interface Resent {
  readonly sender: Changer & Prover & Pick<Asking, 'user'>;
  readonly partition: FollowedPartition;
  readonly write: SentWrite;
  readonly row: LogRecord | undefined;
  /** Decides about it as about a new write. */
  authorize(): MaybePromise<Verdict>;
}

export const NO_RECORD: Outcome = { offset: -1 };

const ID_LOST =
  'a page has sent a lost event again whose former id no server has signed: it gets a new id, so replies do not find it';

const superseded = (since: string): Refused => ({
  errorName: 'Superseded',
  reason: `the server has lost this write, and ${since} since`,
});

/** The restore may have undone a deploy for good, so a lost write does not wait for its version. */
export const OF_LATER_VERSION: Refused = {
  errorName: 'SchemaMismatch',
  reason: 'the server has lost this write, and now has an earlier version of the app',
};

/** In a topic of events: a resent event and its lost changes are decided in turn. Undefined for other writes. */
export function claimOfResent(sender: Changer & Prover, write: SentWrite): string | undefined {
  const { target, sequence, isRepeated, acceptedMs } = write;
  if (target === undefined) {
    const former = write.formerEvent ?? provenEventOf(sender, write);
    // Most changes name the first write of their event.
    const first = former?.sequences.at(-1) ?? (isRepeated ? sequence : undefined);
    return first === undefined
      ? undefined
      : claimOfEvent({ writer: sender.writer.key, sequence: first });
  }
  if (acceptedMs === undefined) return undefined;
  return claimOfEvent(targetWriteOf(sender.author, write) ?? target.position);
}

export async function decideResent(it: Resent): Promise<Verdict> {
  const { acceptedMs, formerEvent } = it.write;
  if (formerEvent) {
    const verdict = await it.authorize();
    const notes = await notesOfFormer(it, formerEvent);
    return withItsChange(it, noted(verdict, notes), notes.length > 0 ? formerEvent : undefined);
  }
  // The page has not heard that its event was accepted, but others may have changed it all the same.
  if (acceptedMs === undefined) return withItsChange(it, await it.authorize());
  try {
    const verdict = await decideLost(it, acceptedMs);
    if (!('reason' in verdict)) endWait(it.sender, it.partition, it.write);
    return verdict;
  } catch (error) {
    if (error instanceof ServerOutdated) return OF_LATER_VERSION;
    throw error;
  }
}

const hasFormerWrite = async (
  { sender, partition, write }: Resent,
  { sequences }: FormerEvent,
): Promise<boolean> =>
  sequences.length > 0 &&
  partition.ask(({ writes }) =>
    sequences.some((it) => typeof writes.find(write.room, sender.writer.key, it) === 'object'),
  );

/** They give a new write the id of a lost event. There are none if that event is back, or was deleted or erased. */
async function notesOfFormer(it: Resent, former: FormerEvent): Promise<HeaderInput[]> {
  const { sender, partition, write } = it;
  const { offset, timestampMs } = former;
  const { logs } = sender.services;
  const { topic, room } = write;
  const first = { offset, timestampMs };
  const isClaimed = await partition.ask(
    ({ writes }) => typeof writes.find(room, firstPositionKeyOf(first), 0) === 'object',
  );
  const isTaken =
    isClaimed ||
    (await hasFormerWrite(it, former)) ||
    (await eventAt(partition, room, first)) !== undefined ||
    timestampMs <= ((await deletedMs(logs, write, sender.author)) ?? -1) ||
    (await isEventErased(logs, topic, room, first));
  if (isTaken) return [];
  return [
    textHeader(RESTORED_HEADER, String(timestampMs)),
    textHeader(FIRST_OFFSET_HEADER, String(offset)),
    textHeader(ID_HEADER, `${offset}@${timestampMs}`),
  ];
}

async function decideLost(it: Resent, acceptedMs: number): Promise<Verdict> {
  const { sender, partition, write } = it;
  const { origin } = write;
  if (acceptedMs <= ((await deletedMs(sender.services.logs, write, sender.author)) ?? -1))
    return superseded('the room or your records were deleted');
  // It runs again, on the rows as they are now. See `rowsOfLostCall`.
  if (write.call !== undefined) return it.authorize();
  const notes = [textHeader(RESTORED_HEADER, String(acceptedMs))];
  if (write.target !== undefined) return noted(await decideChange(it, acceptedMs), notes);
  if (partition.hasRows) return noted(await decideRow(it, acceptedMs), notes);
  const first = typeof origin === 'number' && { offset: origin, timestampMs: acceptedMs };
  for (const name of [first, { writer: sender.writer.key, sequence: write.sequence }])
    if (name && (await isEventErased(sender.services.logs, write.topic, write.room, name)))
      return superseded('the event was erased');
  if (first) notes.push(textHeader(FIRST_OFFSET_HEADER, String(origin)));
  const proven = provenEventOf(sender, write);
  // The write is a `resend()` of an event that this backup has.
  if (proven !== undefined && (await hasFormerWrite(it, proven))) return NO_RECORD;
  if (proven !== undefined) notes.push(textHeader(ID_HEADER, claimOfEvent(proven)));
  const verdict = await it.authorize();
  if (proven === undefined && 'headers' in verdict)
    sender.services.warnings.warn(ID_LOST, { topic: write.topic, room: write.room });
  return withItsChange(it, noted(verdict, notes), proven);
}

/**
 * The rows of a lost call that has run again, each with the time of its acceptance. A call returns with all its rows or
 * none. So it is refused if one of them would undo a later write: if it would bring back a row that was deleted since,
 * or replace a row that was set since and that the call has not read.
 */
export async function rowsOfLostCall(
  partition: FollowedPartition,
  { room, acceptedMs }: { readonly room: string; readonly acceptedMs: number },
  rows: readonly GroupMember[],
  wasRead: (key: string) => boolean,
): Promise<GroupMember[] | Refused> {
  const dated: GroupMember[] = [];
  for (const row of rows) {
    const last = await partition.row(room, row.key!, true);
    if (last === undefined || last.acceptedMs <= acceptedMs) {
      dated.push({ ...row, acceptedMs });
      continue;
    }
    const isDeletedAlready = last.value === null && row.value === null;
    if (isDeletedAlready) continue;
    // The reason names no row, because a view may hide it from the caller.
    if (last.value === null || !wasRead(row.key!)) return superseded('one of its rows has changed');
    dated.push({ ...row, acceptedMs: last.acceptedMs });
  }
  return dated;
}

const noted = (verdict: Verdict, notes: readonly HeaderInput[]): Verdict =>
  'headers' in verdict ? { ...verdict, headers: [...verdict.headers, ...notes] } : verdict;

async function decideRow(it: Resent, acceptedMs: number): Promise<Verdict> {
  const { room, topic, key, removed = [] } = it.write;
  // What has replaced the removed fields of a set may be lost for good, and they do no harm.
  if (tableOfRecord(it.sender.services.app, topic, key)?.hasSets)
    return removed.length > 0 ? NO_RECORD : it.authorize();
  // The time of a hidden row is hidden, too.
  const last = it.row ? await unlessHidden(it, it.row) : await it.partition.row(room, key!, true);
  // A superseded write has a fate, too, because the next one may have been written on it.
  const fate =
    it.write.value === null ? 'clear' : await fateOfRow(it.sender, it.partition, it.write, it.row);
  if (last && last.acceptedMs > acceptedMs) return superseded('the row has changed');
  if (fate === 'erased') return superseded('an earlier author of the row was erased');
  const verdict = await it.authorize();
  if ('headers' in verdict && fate === 'doubtful') {
    // The missing version may yet return, and tell who has written the row.
    if (it.write.provenance !== undefined) waitForLostWrite(it.sender, it.partition, it.write);
    return superseded('a user who may have written the row before was erased');
  }
  if ('headers' in verdict && it.write.value !== null)
    await noteIfUnlinked(it.sender, it.partition, it.write);
  if (verdict === KEY_OUTDATED || verdict === DELETION_UNDONE) return verdict;
  const isRowAwaited = 'errorName' in verdict && verdict.errorName === 'RowMissing';
  // With a proof the write has waited already, if a page can bring the row.
  if (isRowAwaited && !hasProof(it.write)) waitForLostWrite(it.sender, it.partition, it.write);
  // Pages forget the writes of a deleted row, so a rule may miss the row that it would let this user delete.
  return 'errorName' in verdict && it.write.value === null && !last?.value ? NO_RECORD : verdict;
}

const unlessHidden = async (it: Resent, row: LogRecord): Promise<LogRecord | undefined> =>
  (await isVisible(it.sender, it.write, row)) ? row : undefined;

async function decideChange(it: Resent, acceptedMs: number): Promise<Verdict> {
  const { sender, partition, write } = it;
  const { room, value } = write;
  const isReplacedBy = (change: LogRecord | undefined): boolean =>
    value !== null && !!change && (change.value === null || change.acceptedMs > acceptedMs);
  const event = await eventOfPage(sender, partition, write);
  if (event !== undefined) {
    const editedAt = editOf(event)?.split('@')[1];
    const [edit] = editedAt ? (await partition.read(room, [Number(editedAt)])).records : [];
    return isReplacedBy(edit) ? superseded('the event has changed') : it.authorize();
  }
  const name = provenTarget(sender, write);
  if (name === undefined) return it.authorize();
  const written = await partition.ask((store) =>
    store.writes.find(room, name.writer, name.sequence),
  );
  // The event was removed, or can never come back. Its page may have forgotten it because of this very removal.
  if (written !== undefined && (written !== 'passed' || value !== null)) return it.authorize();
  if (value !== null && (await isOfErasedEvent(sender, write, name)))
    return superseded('the event was erased');
  if (isReplacedBy(await earlyChangeOf(partition, room, name)))
    return superseded('the event has changed');
  const { position, first } = write.target!;
  const mark = earlyMark(name, first ? [first, position] : [position], write);
  return noted(mark, [textHeader(PROOF_HEADER, String(write.origin))]);
}

async function withItsChange(
  { sender, partition, write }: Resent,
  event: Verdict,
  former?: FormerEvent,
): Promise<Verdict> {
  if (!('headers' in event)) return event;
  const { room, key, sequence } = write;
  const { writer, author } = sender;
  let change: LogRecord | undefined;
  for (const each of [sequence, ...(former?.sequences ?? [])]) {
    const found = await earlyChangeOf(partition, room, { writer: writer.key, sequence: each });
    // A removal outlasts every edit, and else the change of the later write is the later one.
    if (change === undefined || found?.value === null) change = found;
  }
  return change ? withEarlyChange({ room, key, sequence, writer, author }, event, change) : event;
}
