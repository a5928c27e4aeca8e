import { isWithin, type Selection } from '../../../queries/selection.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import type { AnyTopic } from '../messages.ts';
import { placeOf } from './proofs.ts';

/** The keys of the rows that a window would have if these were all rows. The session offers them (session/offering-copy.ts). */
export function pickRows(
  topic: AnyTopic,
  selection: Selection,
  candidates: readonly CopiedRecord[],
): string[] {
  return candidates
    .map((row) => ({ key: row.key!, place: placeOf(topic, selection, row)! }))
    .filter(({ place }) => isWithin(selection.ranges, place))
    .sort((one, other) => (one.place < other.place === selection.isDescending ? 1 : -1))
    .slice(0, selection.limit)
    .map(({ key }) => key);
}
