/** An `origin` names earlier writes by their sequence numbers, which can still change until they are stored (unstored-writes.ts). */
import type { Seen } from '../../wire/seen.ts';
import type { NewWrite } from '../storage/format.ts';

/** Replaces each sequence number that the write's `origin` names. `isFirst` is true for one that stands for all writes from it on. */
export function renumbered(
  write: NewWrite,
  numberOf: (sequence: number, isFirst: boolean) => number,
): NewWrite {
  const { origin } = write;
  if (typeof origin !== 'string' || !origin.includes('[[')) return write;
  const seen = JSON.parse(origin) as Seen;
  const replace = (list: readonly number[], at: number): void => {
    const sequence = list[at]!;
    if (sequence !== 0)
      (list as number[])[at] = Math.sign(sequence) * numberOf(Math.abs(sequence), sequence < 0);
  };
  for (const row of [...seen[2], ...(seen[3] ?? [])])
    for (let at = 3; at < row.length; at++) replace(row, at);
  for (const premise of seen[6] ?? []) replace(premise, 0);
  return { ...write, origin: JSON.stringify(seen) };
}
