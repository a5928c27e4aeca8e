import type { Selection } from '../../../queries/selection.ts';
import { headOf, selectionIn } from '../../../queries/virtual-topic.ts';
import { COPIES, copyKeyOf, type CopyHead } from '../../storage/format.ts';
import type { RoomStorage } from '../../storage/storage.ts';
import type { Lane } from '../lanes.ts';
import { isSameIndex } from './coverage.ts';

/** The selections whose answers are stored: whole tables first, and then the last used. */
export async function storedSelections(storage: RoomStorage, lane: Lane): Promise<Selection[]> {
  const key = copyKeyOf({ kind: 'rows', ...lane });
  const heads = (await storage.transact('read', (it) =>
    Promise.all([
      it.get(COPIES, key),
      it.list(COPIES, undefined, { after: headOf(key), before: `${headOf(key)}~` }),
    ]),
  )) as [CopyHead | undefined, CopyHead[]];
  return heads
    .flatMap((it) => it ?? [])
    .sort((one, other) => other.usedAtMs - one.usedAtMs)
    .map(({ topic }) => selectionIn(topic))
    .sort((one, other) => +isFinite(one.limit) - +isFinite(other.limit));
}

export const mayHaveRowsOf = (wanted: Selection, stored: Selection): boolean =>
  stored.limit > 0 &&
  stored.table === wanted.table &&
  (!isSameIndex(stored, wanted) ||
    stored.ranges.some(([from, to]) =>
      wanted.ranges.some(([start, end]) => from < end && start < to),
    ));
