/**
 * The rules of an outbox's sender on which its records depend. The sender checks them before it writes the journal or
 * deletes entries, so a broken rule changes nothing. The checks count the entries of batches, and do not visit each one.
 */
import { ClientError } from '../errors/errors.ts';
import { partitionOf, replay } from './ledger.ts';
import type { JournalEvent, Ledger, Plan } from './ledger.ts';

/** Not retriable, so the sender stalls. `resume` repeats the step and its check. */
export class BrokenInvariantError extends ClientError {
  override readonly name = 'BrokenInvariantError';
  readonly retriable = false;

  constructor(rule: string) {
    super(`invariant broken: ${rule}. This is a bug in Odradek: report it`);
  }
}

/** `replay` for a new event. Throws if the event breaks a rule. */
export function checkedReplay(before: Ledger, event: JournalEvent): Ledger {
  if (event.type === 'planned') checkPlan(before, event.plan);
  const after = replay(before, event);
  if (event.type === 'settled') checkResults(before, after);
  return after;
}

function checkPlan(ledger: Ledger, { end, batches, refused }: Plan): void {
  const { position, identity } = ledger;
  if (ledger.plan !== null)
    throw new BrokenInvariantError('a plan replaces one whose batches have no results');
  if (end < position)
    throw new BrokenInvariantError(`the position moves back from ${position} to ${end}`);
  let planned = refused.filter(({ local }) => local >= position).length;
  for (const { topic, partition, baseSequence, locals } of batches) {
    // The server would acknowledge a batch with a used number, and not store it.
    const next =
      partitionOf(ledger, topic, partition)?.nextSequence ?? identity?.firstSequence ?? 0;
    if (baseSequence !== next)
      throw new BrokenInvariantError(
        `the batch for ${topic}-${partition} has sequence number ${baseSequence}, but the next one is ${next}`,
      );
    // Entries that are sent again come first.
    const firstNew = locals.findIndex((local) => local >= position);
    if (firstNew >= 0) planned += locals.length - firstNew;
  }
  if (planned !== end - position)
    throw new BrokenInvariantError(
      `the plan has ${planned} of the ${end - position} entries from offset ${position} on`,
    );
}

function checkResults(before: Ledger, after: Ledger): void {
  const passed = after.position - before.position;
  const accounted = accountedIn(after) - accountedIn(before);
  if (accounted !== passed)
    throw new BrokenInvariantError(
      `the position passes ${passed} entries, but ${accounted} are sent, refused or planned again`,
    );
}

const accountedIn = ({ sentCount, refusedCount, again }: Ledger): number =>
  sentCount + refusedCount + again.length;

/** `ledger` is the last one that the journal has stored. */
export function checkDeletion({ position, again }: Ledger, beforeOffset: number): void {
  const firstPending = Math.min(position, again[0] ?? position);
  if (beforeOffset > firstPending)
    throw new BrokenInvariantError(
      `the entries before offset ${beforeOffset} are deleted, but entry ${firstPending} has no stored result`,
    );
}

/** For entries that the ledger still needs. */
export function checkFound(wanted: number, found: number): void {
  if (found !== wanted)
    throw new BrokenInvariantError(
      `the outbox has ${found} of ${wanted} entries that it must keep`,
    );
}
