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

/** Beyond so many, the earliest attempts but the first are forgotten. */
const FORMER_MAX = 16;

const NAMES_ROWS = /^\[.*\[/;

const attemptsByWrite = /*@__PURE__*/ new WeakMap<StoredWrite, readonly number[]>();

/** Whether the write's `origin` has a form of wire/seen.ts that only a topic with a view gets. */
export const isUnderView = ({ origin }: StoredWrite): boolean => NAMES_ROWS.test(`${origin}`);

/** The sequence numbers of all attempts at the write, the first in front. */
function attemptsAt(write: StoredWrite): readonly number[] {
  if (!attemptsByWrite.has(write)) {
    const former = /^\[null,\[([\d,]+)]/.exec(`${write.origin}`)?.[1];
    attemptsByWrite.set(write, [...(former?.split(',').map(Number) ?? []), write.sequence]);
  }
  return attemptsByWrite.get(write)!;
}

/** The beginning of the `origin` of the next attempt. */
export function resentOf(write: StoredWrite): Unseen {
  const [first, ...later] = attemptsAt(write);
  return [null, [first!, ...later.slice(1 - FORMER_MAX)], [], null, 0];
}

/** `unsent` has the refused and the pending writes. The result names their present attempts. */
export function keptPremises(write: StoredWrite, unsent: () => Iterable<StoredWrite>): Premise[] {
  const premises = isUnderView(write) ? (JSON.parse(write.origin as string) as Seen)[6] : [];
  if (!premises?.length) return [];
  const [ownFirst] = attemptsAt(write);
  const present = new Map(premises.map(([sequence]) => [sequence, 0]));
  let latestRefused = 0;
  for (const other of unsent()) {
    if (other.room !== write.room || other.topic !== write.topic) continue;
    const attempts = attemptsAt(other);
    for (const each of attempts) if (present.has(each)) present.set(each, other.sequence);
    // Any number in the gap may be one of the forgotten attempts.
    if (attempts.length > FORMER_MAX)
      for (const each of present.keys())
        if (each > attempts[0]! && each < attempts[1]!) present.set(each, other.sequence);
    if (other.outcome && attempts[0]! < ownFirst!)
      latestRefused = Math.max(latestRefused, other.sequence);
  }
  const rows = premises
    .filter(isOfRow)
    .map(([sequence, ...rest]): RowPremise => [present.get(sequence)!, ...rest])
    .filter(([sequence]) => sequence > 0);
  const others = premises.flatMap((it): Premise[] => {
    if (isRange(it)) return latestRefused >= -it[0] ? [[it[0], UNCHECKABLE[1]]] : [];
    return !isOfRow(it) && rows.some(([, keyHash]) => keyHash === it[1]) ? [it] : [];
  });
  return [...rows, ...others];
}
