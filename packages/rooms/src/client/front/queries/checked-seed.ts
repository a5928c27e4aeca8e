/** A cached page can have preloaded rows with more than a view shows by now. The stored answers to later queries tell that. */
import { wholeTable } from '../../../queries/selection.ts';
import { mayLackFieldOf } from '../../../records/hidden-fields.ts';
import type { Seed } from '../../link.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import type { RoomContext } from '../lazy-store.ts';
import type { AnyTopic } from '../messages.ts';
import type { Wanted } from '../wants.ts';
import { checkStored } from './stored-check.ts';

/** `onHidden` gets the rows that have lost a field, and those that have to go, which have no value. */
export function checkSeed(
  room: RoomContext,
  topic: AnyTopic,
  seed: Seed,
  onHidden: (rows: readonly CopiedRecord[]) => void,
): Wanted {
  const { atMs = 0 } = seed;
  const lastOffset = seed.records.at(-1)!.offset;
  const records = seed.records.filter(({ key, value }) => key && value);
  const corrections = room.shownOffsets.correctionsOf({ room: room.name, topic: topic.name });
  // The stored answers with the same offset count, too.
  const checked = { records, lastOffset: lastOffset - 1 };
  return checkStored(room, topic, wholeTable(''), checked, ({ found }) => {
    const hidden = records.flatMap((row): CopiedRecord | [] => {
      const gone = { ...row, value: null };
      const stored = found.rows.get(row.key!);
      if ((found.lackedAtMs?.(row, lastOffset) ?? 0) > atMs) return gone;
      if (!stored?.row) return found.proofs.against(row, lastOffset) === undefined ? [] : gone;
      const isLater = stored.rank === lastOffset ? stored.atMs > atMs : stored.rank > lastOffset;
      if (!isLater || !mayLackFieldOf(stored.row, row)) return [];
      // A later version may contain a write that the store still predicts.
      if (stored.row.offset !== row.offset) return gone;
      return corrections?.correct(stored.row, stored.rank, stored.atMs) ?? gone;
    });
    if (hidden.length > 0) onHidden(hidden);
  });
}
