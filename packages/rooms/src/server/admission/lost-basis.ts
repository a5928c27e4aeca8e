/**
 * A lost write must not land on older rows than those on which it was accepted, because a view may show these to more users.
 * So an accepted write gets its basis (basis.ts) as a proof. A lost one waits until that basis is back, or is refused.
 * For writes without a proof, see seen-basis.ts.
 */
import { PROOF_HEADER, parseRecordKey } from '../../records/keys.ts';
import type { Seen } from '../../wire/seen.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { textHeader, type LogRecord } from '../log/log-record.ts';
import { tagOf } from '../log/row-versions.ts';
import { hasSurvived, standInOf } from '../log/surviving-versions.ts';
import type { Accepted, Outcome, Prepared, Refused } from '../log/writes/write.ts';
import {
  basisOf,
  digestOfVersions,
  isGuardedRow,
  touchedBy,
  type Basis,
  type Presence,
  type Touched,
  type WrittenRow,
} from './basis.ts';
import { endWait, waitForLostWrite } from './lost-waits.ts';
import type { Place } from './orphans.ts';
import { whyPremiseFailed, type Relying } from './premises.ts';
import type { Prover } from './proofs.ts';
import { whyRowReplaced, type Sender } from './replaced-rows.ts';
import { openBasis, sealBasis } from './sealed-basis.ts';
import { ORIGIN_UNREADABLE, hasProof, presenceOfSeen, seenBy, type Needs } from './seen-basis.ts';
import { mayMeetFormerRow, takesKey } from './taken-keys.ts';
import type { SentWrite } from './validate-form.ts';
import type { WritePlan } from './write-plan.ts';

type Verdict = Accepted | Prepared | Outcome;

/** Each takes 14 bytes in every call's record, also if the call reads fewer rows. */
const LISTED_OF_CALL_MAX = 8;

const BASIS_LOST: Refused = {
  errorName: 'Superseded',
  reason:
    'the server has lost this write, and an earlier change that it depends on has not come back: other users might see it if it is written again',
};

const SEEN_LOST: Refused = {
  errorName: 'Superseded',
  reason:
    'the server has lost changes on which this write may depend, as in a restore: other users might see it if it is written now',
};

const ROW_CHANGED: Refused = {
  errorName: 'Superseded',
  reason: 'the server has lost this write, and one of its rows has changed since',
};

export interface Based {
  readonly sender: Prover & Relying & Sender;
  readonly partition: FollowedPartition;
  readonly plan: WritePlan;
  readonly write: SentWrite;
  /** The rows that the decision has read. */
  readonly read: readonly LogRecord[];
  /** That of the partition when the write arrived. */
  readonly proofCount: number;
  /** A restore has taken something that the write depends on. */
  onUndone(): void;
  /** Set for a pending write of a page that cannot say what its user had seen (connections/backlog.ts). Fails with `AwaitsLostWrite`. */
  readonly hasSeenLostRecords: (() => Promise<boolean>) | undefined;
}

/** A deletion shows nobody anything (deletions.ts), and a call in a database does not run again. */
export const hasBasis = (
  plan: WritePlan,
  { call, value }: SentWrite,
  isOutside: boolean,
): boolean =>
  call === undefined
    ? value !== null && (plan.hasView || plan.children.length > 0)
    : plan.topicHasViews && !isOutside;

/** Takes the verdict on a write that `hasBasis`. Fails with `AwaitsLostWrite`. */
export async function onItsBasis(it: Based, verdict: Verdict): Promise<Verdict> {
  const { sender, partition, plan, write, read } = it;
  if ('offset' in verdict) return verdict;
  const place = { services: sender.services, room: write.room, topic: write.topic };
  const written = 'reason' in verdict ? [] : rowsOf(write, verdict);
  const touched = await touchedBy(place, partition, written, read);
  const listedMax = write.call ? LISTED_OF_CALL_MAX : (plan.ancestry?.length ?? 1);
  const basis = basisOf(touched, listedMax);
  if (write.call && write.acceptedMs && changesLaterRow(place, touched, write.acceptedMs))
    return ROW_CHANGED;
  const isProven = write.acceptedMs !== undefined && hasProof(write);
  const seen = isProven ? undefined : seenBy(write);
  if (isProven) {
    const first = openBasis(sender, write, write.origin as string);
    const presence = first ? await presenceOf(it, place, first, basis, touched) : 'lost';
    if (presence === 'awaited') waitForLostWrite(sender, partition, write);
    if (presence !== 'present') return 'reason' in verdict ? verdict : BASIS_LOST;
  } else if (seen === 'unreadable') {
    it.onUndone();
    if (!('reason' in verdict)) return ORIGIN_UNREADABLE;
  } else if (seen !== undefined) {
    const isMet = await meetsSeenRows(it, seen, neededRowsOf(write, verdict, touched));
    if (!isMet && !('reason' in verdict)) return SEEN_LOST;
  } else if (it.hasSeenLostRecords && !('reason' in verdict)) {
    const needsRows = write.call !== undefined || neededBy(write, verdict, touched).length > 0;
    if (touched.isGuarded && needsRows && (await it.hasSeenLostRecords())) {
      it.onUndone();
      return SEEN_LOST;
    }
  }
  if ('reason' in verdict) return verdict;
  // A missing ancestor is not among the rows.
  const keys = [...[...touched.rows, ...written].map(({ key }) => key!), ...touched.ancestors];
  const shown = seen === 'unreadable' ? undefined : seen;
  const changed = isWholeRow(write, verdict) ? [] : changedRowsOf(place, touched);
  // A lost call has been compared with the times of its rows (lost-writes.ts).
  if (write.acceptedMs === undefined)
    changed.push(...(await deletedRowsOf(place, partition, touched)));
  const failure =
    (await whyPremiseFailed(sender, partition, write, keys)) ??
    (await whyRowReplaced(sender, partition, write, shown, touched, changed));
  if (failure !== undefined) return failure;
  const sealed: Basis = (await takesKey(place, partition, touched))
    ? { ...basis, takesKey: true }
    : basis;
  const proof = textHeader(PROOF_HEADER, sealBasis(sender, write, sealed, listedMax));
  if ('headers' in verdict) return { ...verdict, headers: [...verdict.headers, proof] };
  const last = verdict.records.at(-1)!;
  const proven = { ...last, headers: [...last.headers!, proof] };
  return { records: [...verdict.records.slice(0, -1), proven] };
}

type NeededRows = Pick<Needs, 'rows' | 'keys' | 'isGuarded'>;

function neededRowsOf(write: SentWrite, verdict: Verdict, touched: Touched): NeededRows {
  const { written, ancestors, isGuarded } = touched;
  const rows = neededBy(write, verdict, touched);
  const taken = isWholeRow(write, verdict) ? rows : [...rows, ...written];
  const keys = [...ancestors, ...taken.map(({ key }) => key!)];
  return { rows, keys: 'reason' in verdict ? undefined : keys, isGuarded };
}

/** Whether the log has all that the write's page had shown of these rows. Fails with `AwaitsLostWrite`. */
export async function meetsSeenRows(
  it: Pick<Based, 'partition' | 'write' | 'proofCount' | 'onUndone'> & { readonly sender: Prover },
  seen: Seen,
  needed: NeededRows,
): Promise<boolean> {
  const { sender, partition, write, proofCount } = it;
  const needs = { ...needed, partition, proofCount, write, writer: sender.writer.key };
  const presence = await presenceOfSeen(needs, seen);
  if (presence === 'present') {
    // Without keys the write is refused or changes nothing, so its wait has not paid.
    if (needed.keys !== undefined) endWait(sender, partition, write);
    return true;
  }
  it.onUndone();
  if (presence === 'awaited') waitForLostWrite(sender, partition, write, seen[1]);
  return false;
}

/** Such a write takes nothing from the row that it replaces. */
const isWholeRow = (write: SentWrite, verdict: Verdict): boolean =>
  'headers' in verdict && !write.removed && isSame(verdict.value!, write.value!);

const neededBy = (
  write: SentWrite,
  verdict: Verdict,
  { rows, ancestors }: Touched,
): readonly LogRecord[] =>
  isWholeRow(write, verdict) ? rows.filter(({ key }) => ancestors.has(key!)) : rows;

const isSame = (one: Uint8Array, other: Uint8Array): boolean =>
  one === other || (one.length === other.length && one.every((byte, at) => byte === other[at]));

/** The guarded rows that the write has read, and to which it gives new values. */
function changedRowsOf(place: Place, { written, rows }: Touched): LogRecord[] {
  const keys = new Set(written.filter(({ value }) => value !== null).map(({ key }) => key));
  return rows.filter(({ key }) => keys.has(key!) && isGuardedRow(place, key!));
}

/** The guarded rows that a call deletes, also without reading them. */
async function deletedRowsOf(
  place: Place,
  partition: FollowedPartition,
  { written, rows }: Touched,
): Promise<LogRecord[]> {
  const keys = written.filter(({ key, value }) => value === null && isGuardedRow(place, key));
  if (keys.length === 0) return [];
  const read = new Map(rows.map((row) => [row.key, row]));
  const deleted: LogRecord[] = [];
  for (const { key } of keys) {
    const row = read.get(key) ?? (await partition.row(place.room, key));
    if (row?.value) deleted.push(row);
  }
  return deleted;
}

/** An earlier call could make public what a later write has put into a private row. */
const changesLaterRow = (place: Place, touched: Touched, acceptedMs: number): boolean =>
  changedRowsOf(place, touched).some((row) => row.acceptedMs > acceptedMs);

function rowsOf(write: SentWrite, verdict: Accepted | Prepared): WrittenRow[] {
  if ('headers' in verdict) return [{ ...verdict, key: write.key! }];
  return verdict.records.flatMap(({ key, value = null, headers = [] }) => {
    const rowKey = parseRecordKey(key!).key;
    return rowKey ? [{ key: rowKey, value, headers }] : [];
  });
}

/** `first` is the basis on which the write was accepted. The other two say what it has met now. */
async function presenceOf(
  { partition, write }: Based,
  place: Place,
  first: Basis,
  now: Basis,
  touched: Touched,
): Promise<Presence> {
  const { rows, ancestors } = touched;
  const { room } = write;
  const acceptedMs = write.acceptedMs!;
  const isSameResult =
    first.written === now.written &&
    !mayMeetFormerRow(first, changedRowsOf(place, touched), acceptedMs);
  if (!first.isGuarded || first.versions === now.versions) return 'present';
  // If the write leaves the same rows as then, only their ancestors can make a difference.
  const met = isSameResult ? rows.filter(({ key }) => ancestors.has(key!)) : rows;
  if (isSameResult && ancestors.size === 0) return 'present';
  const needed = first.listed.filter(({ isAncestor }) => isAncestor || !isSameResult);
  const tags = new Map(met.map((row) => [tagOf(row), row]));
  let presence: Presence = 'present';
  for (const version of needed) {
    if (tags.delete(version.tag)) continue;
    const standIn = await standInOf(partition, room, version);
    // Anybody may have made a new row with that key.
    if (standIn === 'erased' && version.isAncestor) return 'lost';
    for (const [tag, row] of tags) if (row.offset === standIn) tags.delete(tag);
    if (standIn !== undefined) continue;
    if (await hasSurvived(partition, room, version, acceptedMs, true)) continue;
    if (!version.isResendable) return 'lost';
    presence = 'awaited';
  }
  const oldest = first.hasMore ? first.listed.at(-1)! : undefined;
  // The versions that are not listed may be lost. Only the digest of all can show that they are back.
  if (oldest && !(await hasSurvived(partition, room, oldest, acceptedMs, false))) return 'awaited';
  // Likewise, only the digest shows that no older row is back whose deletion is lost. It cannot if a row has changed since.
  const earlier = rows.filter((row) => row.acceptedMs <= acceptedMs);
  if (oldest && !isSameResult && digestOfVersions(earlier) !== first.versions) return 'awaited';
  // The write did not meet such a row then, so a lost write had deleted or changed it.
  const isOutdated = (row: LogRecord): boolean =>
    row.acceptedMs < acceptedMs && row.offset > (oldest?.offset ?? -1);
  return [...tags.values()].some(isOutdated) ? 'awaited' : presence;
}
