/**
 * A write that is resent keeps those of its premises (wire/premises.ts) that are neither stored nor discarded. Otherwise a user who
 * tries a refused chain again, write by write, would store its secret when the write that hides the row has failed once more.
 */
import {
  UNCHECKABLE,
  isOfRow,
  isRange,
  type Premise,
  type RowPremise,
} from '../../wire/premises.ts';
import type { Unseen, Seen } from '../../wire/seen.ts';
import type { StoredWrite } from '../storage/format.ts';
import { FORMER_MAX, attemptsAt, type Attempts } from './attempts.ts';

const NAMES_ROWS = /^\[.*\[/;

/** Whether the write's `origin` has a form of wire/seen.ts that only a topic with a view gets. */
export const isUnderView = ({ origin }: StoredWrite): boolean => NAMES_ROWS.test(`${origin}`);

/** The beginning of the `origin` of the next attempt. */
export function resentOf(write: StoredWrite): Unseen {
  const [first, ...later] = attemptsAt(write);
  return [null, [first!, ...later.slice(1 - FORMER_MAX)], [], null, 0];
}

/** The result names the present attempts. */
export function keptPremises(write: StoredWrite, attempts: Attempts): Premise[] {
  const premises = isUnderView(write) ? (JSON.parse(write.origin as string) as Seen)[6] : [];
  if (!premises?.length) return [];
  const rows = premises
    .filter(isOfRow)
    .map(([sequence, ...rest]): RowPremise => [attempts.presentOf(sequence, write) ?? 0, ...rest])
    .filter(([sequence]) => sequence > 0);
  const others = premises.flatMap((it): Premise[] => {
    if (isRange(it)) return attempts.hasRefused(-it[0], write) ? [[it[0], UNCHECKABLE[1]]] : [];
    return !isOfRow(it) && rows.some(([, keyHash]) => keyHash === it[1]) ? [it] : [];
  });
  return [...rows, ...others];
}
