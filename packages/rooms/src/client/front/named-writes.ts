/** An `origin` names earlier writes by their sequence numbers, which can still change until they are stored (unstored-writes.ts). */
import { NOT_STORED, UNCHECKABLE } from '../../wire/premises.ts';
import { ORIGIN_LENGTH_MAX, type Seen } from '../../wire/seen.ts';
import type { LeftWrite, NewWrite } from '../storage/format.ts';
import type { UnstoredWrite, UnstoredWrites } from './unstored-writes.ts';

/** The unstored writes that an `origin` names, by their sequence numbers there. */
export type NamedWrites = ReadonlyMap<number, UnstoredWrite>;

/** The session adds a sequence number. */
const LENGTH_MAX = ORIGIN_LENGTH_MAX - 20;

/** The lists of an origin, each with the positions of its sequence numbers. A negative one stands for all writes from it on. */
function* numbersIn(seen: Seen): Generator<[list: readonly number[], at: number]> {
  for (const row of [...seen[2], ...(seen[3] ?? [])])
    for (let at = 3; at < row.length; at++) yield [row, at];
  for (const premise of [...(seen[6] ?? []), ...(seen[7] ?? [])]) yield [premise, 0];
}

/** Takes a write that a `SeenNote` has just returned. */
export function findNamed({ origin }: NewWrite, unstored: UnstoredWrites): NamedWrites | undefined {
  if (unstored.all.size < 2) return undefined;
  const named = new Map<number, UnstoredWrite>();
  for (const [list, at] of numbersIn(JSON.parse(origin as string) as Seen)) {
    const sequence = Math.abs(list[at]!);
    const it = unstored.at(sequence);
    if (it) named.set(sequence, it);
  }
  return named.size > 0 ? named : undefined;
}

/** The write as another tab needs it, if that has to store it. */
export const withNames = (write: NewWrite, named: NamedWrites | undefined): LeftWrite =>
  named ? { ...write, named: Array.from(named, ([sequence, it]) => [sequence, it.number]) } : write;

/** `finalOf` returns `NOT_STORED` for a write that has failed, and undefined for a sequence number that stays. */
export function withFinalNumbers(
  write: NewWrite,
  finalOf: (sequence: number) => number | undefined,
): NewWrite {
  const seen = JSON.parse(write.origin as string) as Seen;
  for (const [list, at] of numbersIn(seen)) {
    const sequence = finalOf(Math.abs(list[at]!));
    // A row and a range can keep the number of a failed write, which has gone to a later one.
    const isPremise = at === 0 && list[0]! > 0;
    if (sequence === undefined || (sequence === NOT_STORED && !isPremise)) continue;
    (list as number[])[at] = Math.sign(list[at]!) * sequence;
  }
  const origin = JSON.stringify(seen);
  if (origin.length <= LENGTH_MAX) return { ...write, origin };
  return {
    ...write,
    origin: JSON.stringify([...seen.slice(0, 2), [], null, 0, null, [UNCHECKABLE]]),
  };
}
