/** An `origin` names earlier writes by their sequence numbers, which can still change until they are stored (unstored-writes.ts). */
import type { Seen } from '../../wire/seen.ts';
import type { NewWrite } from '../storage/format.ts';
import type { UnstoredWrite, UnstoredWrites } from './unstored-writes.ts';

/** The unstored writes that an `origin` names, by their numbers there. */
export type NamedWrites = ReadonlyMap<number, UnstoredWrite>;

/** No write reaches this sequence number. */
const NEVER_STORED = 1e14;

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
  return named;
}

/** `batch` has the sequence numbers of the writes that are stored together with this one. */
export function withFinalNumbers(
  write: NewWrite,
  named: NamedWrites | undefined,
  batch: ReadonlyMap<UnstoredWrite, number>,
): NewWrite {
  if (!named?.size) return write;
  const seen = JSON.parse(write.origin as string) as Seen;
  for (const [list, at] of numbersIn(seen)) {
    const sign = Math.sign(list[at]!);
    const it = named.get(sign * list[at]!);
    if (it === undefined) continue;
    const sequence = batch.get(it) ?? (it.assigned || it.sequence);
    // The number of a write that has failed goes to a later one.
    (list as number[])[at] = it.hasFailed && sign > 0 ? NEVER_STORED : sign * sequence;
  }
  return { ...write, origin: JSON.stringify(seen) };
}
