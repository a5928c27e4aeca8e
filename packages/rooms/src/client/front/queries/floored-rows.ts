/** Makes `room.rows` of a topic without tables obey the floors of its tab (floors.ts), and raise them. */
import { wholeTable } from '../../../queries/selection.ts';
import type { CopyUpdate } from '../../link.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import type { RowsCheck } from '../rows.ts';
import { checkRows } from './checked-rows.ts';
import { checkSeed } from './checked-seed.ts';
import { floorsOf } from './floors.ts';

export const checkAndFloorRows: RowsCheck = (room, topic, deliver) => {
  const floors = floorsOf(room, topic);
  /** By key, the rows that the session has and the floors reject. */
  const withheld = new Map<string, CopiedRecord>();
  /** By key, the rows that the store has. */
  const shown = new Map<string, CopiedRecord>();
  /** The latest offset at which those were all rows. */
  let completeAt = -1;

  function pass(update: CopyUpdate): void {
    const { change } = update;
    if (change === undefined) return deliver(update);
    const { isFirst, lastOffset } = change;
    const isLive = update.isReady && !update.failure && room.status().connection === 'online';
    const isRestored = floors.noteRestore(change.restoredAt);
    floors.noteState('rows', change);
    if (isRestored || isFirst) completeAt = -1;
    if (isLive && completeAt < 0) floors.endAt(lastOffset);
    const left = isFirst && !isRestored ? new Map(shown) : undefined;
    if (isFirst) for (const it of [withheld, shown]) it.clear();
    for (const { key } of change.records) withheld.delete(key!);
    // The server has vouched for the withheld rows that it has not sent again.
    const arrived = isLive ? [...withheld.values(), ...change.records] : change.records;
    if (isLive) withheld.clear();
    const records = arrived.map((row) => {
      const { key } = row;
      const rank = Math.max(lastOffset, row.offset);
      if (key === null) return row;
      left?.delete(key);
      shown.delete(key);
      if (!row.value) {
        if (!isRestored) floors.outdate(key, row.offset, rank);
      } else if (!isLive && floors.rejects(row, rank)) {
        withheld.set(key, row);
        return { ...row, value: null };
      } else {
        floors.show(row, rank);
        shown.set(key, row);
      }
      return row;
    });
    for (const [key, { offset }] of left ?? [])
      floors.outdate(key, offset, Math.max(offset, lastOffset));
    if (isLive) completeAt = change.lacksRow ? -1 : lastOffset;
    const lacksRow = change.lacksRow || withheld.size > 0;
    deliver({ ...update, change: { ...change, records, lacksRow } });
  }

  const check = checkRows(room, topic, pass);
  return {
    onUpdate: check.onUpdate,
    checkSeed: (seed, onHidden) => checkSeed(room, topic, seed, onHidden),
    release() {
      check.release();
      if (completeAt >= 0)
        floors.addPast({ selection: wholeTable('') }, completeAt, shown.values());
    },
  };
};
