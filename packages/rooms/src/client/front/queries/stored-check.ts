/**
 * Before a tab shows a stored answer, it looks up that answer's rows on the device, because a later stored answer may disprove
 * them. This reads only their keys, so it costs the same beside any number of other rows.
 */
import { wholeTable, type Selection } from '../../../queries/selection.ts';
import { SUMMARY_KEY } from '../../../queries/virtual-topic.ts';
import type { CopyChange } from '../../link.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import type { RoomContext } from '../lazy-store.ts';
import type { AnyTopic } from '../messages.ts';
import type { Wanted } from '../wants.ts';
import { Pass, noteCopies, type Found, type Version } from './search.ts';

/** For more rows, a pass over their table is faster. */
const KEYS_MAX = 10_000;

export interface Verdict {
  /** The answer's rows that have changed or gone since. */
  readonly outdated: readonly CopiedRecord[];
  /** By key, the latest versions that the device has. */
  readonly later: ReadonlyMap<string, Version>;
  /** Whether the device lacks the later version of one of them. */
  readonly lacksRow: boolean;
  /** Whether other stored answers may have further rows for it. */
  readonly hasLater: boolean;
  readonly found: Found;
}

export function checkStored(
  room: RoomContext,
  topic: AnyTopic,
  selection: Selection,
  { records, lastOffset: after }: Pick<CopyChange, 'records' | 'lastOffset'>,
  onVerdict: (verdict: Verdict) => void,
): Wanted {
  const rows = records.filter(({ key }) => key !== SUMMARY_KEY);
  const keys = rows.length > KEYS_MAX ? undefined : rows.map(({ key }) => key!);
  const want = { room: room.name, topic: topic.name, selection, keys, after, isCheck: true };
  let pass: Pass;
  let hasLater = false;
  const wanted = room.wants.add<'search'>({
    since: 2,
    want: () => ({ kind: 'search', ...want }),
    onUpdate(update) {
      if (update.type === 'begin') {
        pass = new Pass(topic, wholeTable(selection.table), update.writer, update.copies);
        noteCopies(room, topic, update.copies);
        hasLater = update.copies.length > 0;
      } else if (update.type === 'rows') for (const row of update.rows) pass.add(row);
      else {
        const found = pass.end(update);
        wanted.release();
        const outdated = rows.filter((row) => pass.outdates(found, row, after));
        const lacksRow = outdated.some(({ key }) => !found.rows.has(key!));
        onVerdict({ outdated, later: found.rows, lacksRow, hasLater, found });
      }
    },
  });
  return wanted;
}
