/**
 * The deletion of a hidden row changes nothing, and is answered as if the row did not exist. But a restore can hide a row that
 * the user has deleted, or was about to. So the deletion of a visible row gets a proof, with which it can remove the same version
 * again. A pending deletion waits for the lost writes that had shown its row, and is refused without them.
 */
import { tableOfKey } from '../../queries/tables.ts';
import { PROOF_HEADER } from '../../records/keys.ts';
import { textHeader, type LogRecord } from '../log/log-record.ts';
import type { Accepted, Refused } from '../log/writes/write.ts';
import { authorizeWrite, type Sender } from './authorize-write.ts';
import { basisOf, type Basis } from './basis.ts';
import type { Candidate } from './gate.ts';
import { meetsSeenRows, type Based } from './lost-basis.ts';
import { endWait, waitForLostWrite } from './lost-waits.ts';
import type { Prover } from './proofs.ts';
import { whyRowReplaced, type Sender as LateSender } from './replaced-rows.ts';
import { openBasis, sealBasis } from './sealed-basis.ts';
import { ORIGIN_UNREADABLE, hasProof, seenBy } from './seen-basis.ts';
import type { SentWrite } from './validate-form.ts';
import { viewOf } from './views.ts';
import type { WritePlan } from './write-plan.ts';

/** It does not say why, because the rule's reason could tell of the hidden row. */
export const DELETION_UNDONE: Refused = {
  errorName: 'Superseded',
  reason: 'the server has lost this deletion, and cannot repeat it: the row is back, but hidden',
};

const SEEN_LOST: Refused = {
  errorName: 'Superseded',
  reason:
    'the server has lost changes that the page was showing, as in a restore: it cannot tell whether the row to delete is gone',
};

export interface Deletion extends Pick<Based, 'partition' | 'plan' | 'proofCount' | 'onUndone'> {
  readonly sender: Sender & Prover & LateSender;
  readonly write: SentWrite & Candidate;
  readonly row: LogRecord | undefined;
}

/** Whether the write deletes a row that a view reads: its own, or that of a child. */
export const isGuardedDeletion = (plan: WritePlan, write: SentWrite): boolean =>
  write.value === null &&
  write.call === undefined &&
  plan.table?.keep === 'latest' &&
  (plan.hasView || plan.children.length > 0);

/** For a write that `isGuardedDeletion`. Fails as `authorizeWrite` does. */
export async function authorizeDeletion(it: Deletion): Promise<Accepted | Refused> {
  const { sender, plan, write, row } = it;
  const verdict = await authorizeWrite(sender, plan, write, row);
  const deletesRow = row !== undefined && 'headers' in verdict && verdict.mark === undefined;
  // Nothing can hide a parent without a view.
  if (!plan.hasView) return (deletesRow ? await whyOtherRow(it, row) : undefined) ?? verdict;
  if (deletesRow) {
    endWait(sender, it.partition, write);
    return (await whyOtherRow(it, row)) ?? withProof(it, verdict, row);
  }
  if (row !== undefined && (await isVisible(sender, write, row))) return verdict;
  if (write.acceptedMs === undefined) {
    const refusal = await whySeenLost(it);
    return 'reason' in verdict ? verdict : (refusal ?? verdict);
  }
  // Only a repeated write has been looked for in the log, and so is lost indeed.
  if (row === undefined || !write.isRepeated || !hasProof(write)) return verdict;
  return (await repeat(it, row)) ?? verdict;
}

export async function isVisible(
  sender: Pick<Sender, 'services' | 'user'>,
  { room, topic, key }: SentWrite,
  row: LogRecord,
): Promise<boolean> {
  const { services } = sender;
  if (!services.app.rulesOf(room)?.view?.size) return true;
  const view = viewOf(services, await sender.user(), room, topic, tableOfKey(key));
  return view === undefined || Boolean(view(row));
}

/** A pending deletion must not remove a new row that has taken its key. A lost one goes by the row's time (lost-writes.ts). */
async function whyOtherRow(
  { sender, partition, write }: Deletion,
  row: LogRecord,
): Promise<Refused | undefined> {
  // An earlier `publish` of the same page may have replaced the new row already.
  if (write.acceptedMs !== undefined || row.writer === sender.writer.key) return undefined;
  const seen = seenBy(write);
  const touched = { written: [], rows: [], ancestors: new Set<string>(), isGuarded: true };
  return whyRowReplaced(
    sender,
    partition,
    write,
    seen === 'unreadable' ? undefined : seen,
    touched,
    [row],
  );
}

function basisOfDeletion(row: LogRecord): Basis {
  const written = [{ key: row.key!, value: null, headers: [] }];
  return basisOf({ written, rows: [row], ancestors: new Set(), isGuarded: true }, 1);
}

function withProof({ sender, write }: Deletion, verdict: Accepted, row: LogRecord): Accepted {
  const proof = sealBasis(sender, write, basisOfDeletion(row), 1);
  return { ...verdict, headers: [...verdict.headers, textHeader(PROOF_HEADER, proof)] };
}

/** For a lost deletion of a row that is hidden now. Undefined if its proof is not for this key. */
async function repeat(it: Deletion, row: LogRecord): Promise<Accepted | Refused | undefined> {
  const { sender, partition, plan, write } = it;
  const first = openBasis(sender, write, write.origin as string);
  const now = basisOfDeletion(row);
  if (first?.written !== now.written) return undefined;
  if (first.versions !== now.versions) {
    // Another page may still bring the version that was deleted. To spare a later row this wait would tell its time.
    if (first.listed[0]!.isResendable) waitForLostWrite(sender, partition, write);
    return DELETION_UNDONE;
  }
  const withoutView = { ...plan, hasView: false, ancestry: undefined };
  const verdict = await authorizeWrite(sender, withoutView, write, row);
  return 'reason' in verdict ? DELETION_UNDONE : withProof(it, verdict, row);
}

/** It does not look at the row, so it does not tell a hidden row from a missing one. Fails with `AwaitsLostWrite`. */
async function whySeenLost(it: Deletion): Promise<Refused | undefined> {
  const seen = seenBy(it.write);
  if (seen === undefined) return undefined;
  if (seen === 'unreadable') {
    it.onUndone();
    return ORIGIN_UNREADABLE;
  }
  const isMet = await meetsSeenRows(it, seen, { rows: [], keys: undefined, isGuarded: true });
  return isMet ? undefined : SEEN_LOST;
}
