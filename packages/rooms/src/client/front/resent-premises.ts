/**
 * A write that is resent keeps those of its premises (wire/premises.ts) that are neither stored nor discarded. Otherwise a user who
 * tries a refused chain again, write by write, would store its secret when the write that hides the row has failed once more.
 */
import { UNCHECKABLE, isOfRow, isRange, type RowPremise } from '../../wire/premises.ts';
import type { Unseen, Seen } from '../../wire/seen.ts';
import type { StoredWrite } from '../storage/format.ts';
import { FORMER_MAX, attemptsAt, type Attempts } from './attempts.ts';
import type { PremiseOptions } from './premises.ts';

const NAMES_ROWS = /^\[.*\[/;

/** Whether the write's `origin` has a form of wire/seen.ts that only a topic with a view gets. */
export const isUnderView = ({ origin }: StoredWrite): boolean => NAMES_ROWS.test(`${origin}`);

/** The beginning of the `origin` of the next attempt. */
export function resentOf(write: StoredWrite): Unseen {
  const [first, ...later] = attemptsAt(write);
  return [null, [first!, ...later.slice(1 - FORMER_MAX)], [], null, 0];
}

/**
 * The result names the present attempts. A range may have begun at a write that stood for all earlier ones, and that has been resent or
 * discarded since. So it is replaced by all earlier writes of the lane that are still refused or pending.
 */
export function keptPremises(write: StoredWrite, attempts: Attempts): PremiseOptions {
  const premises = isUnderView(write) ? (JSON.parse(write.origin as string) as Seen)[6] : [];
  if (!premises?.length) return {};
  const rows = premises
    .filter(isOfRow)
    .map(([sequence, ...rest]): RowPremise => [attempts.presentOf(sequence, write) ?? 0, ...rest])
    .filter(([sequence]) => sequence > 0);
  const omitted = premises.filter(
    (it) => !isRange(it) && !isOfRow(it) && rows.some(([, keyHash]) => keyHash === it[1]),
  );
  const kept = [...rows, ...omitted];
  if (!premises.some(isRange)) return { kept };
  return attempts.hasRefusedBefore(write)
    ? { kept: [...kept, UNCHECKABLE] }
    : { kept, needsRange: true };
}
