/** Keeps the stored rows that later answers to queries disprove out of `room.rows`, for a topic without tables. */
import { wholeTable } from '../../../queries/selection.ts';
import type { CopyUpdate } from '../../link.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import type { RowsCheck } from '../rows.ts';
import type { Wanted } from '../wants.ts';
import { checkStored } from './stored-check.ts';

export const checkRows: RowsCheck = (room, topic, deliver) => {
  let check: Wanted | undefined;
  /** The updates that wait for the check. The first has the stored rows. */
  const waiting: CopyUpdate[] = [];
  /** By key, what the session has in place of the rows that the check has changed. */
  const outdated = new Map<string, CopiedRecord>();

  function pass(update: CopyUpdate, isLive = false): void {
    const { change } = update;
    if (change === undefined || outdated.size === 0) return deliver(update);
    for (const { key } of change.records) outdated.delete(key!);
    if (!isLive) return deliver({ ...update, change: { ...change, lacksRow: true } });
    // The server has vouched for those that it has not sent again.
    const records = [...outdated.values(), ...change.records];
    outdated.clear();
    deliver({ ...update, change: { ...change, records } });
  }

  function release(): void {
    check?.release();
    check = undefined;
  }

  function onUpdate(update: CopyUpdate): void {
    const { change } = update;
    const isLive = update.isReady && !update.failure && room.status().connection === 'online';
    // A session of an earlier release cannot check.
    const needsCheck = !isLive && room.wants.version !== 1;
    if (change?.isFirst) {
      waiting.length = 0;
      outdated.clear();
    }
    if (change?.isFirst || !needsCheck) release();
    if (change?.isFirst && change.lastOffset >= 0 && needsCheck)
      check = checkStored(room, topic, wholeTable(''), change, (verdict) => {
        check = undefined;
        waiting.shift();
        for (const row of verdict.outdated) outdated.set(row.key!, row);
        const records = change.records.flatMap((row) =>
          outdated.has(row.key!) ? (verdict.later.get(row.key!)?.row ?? []) : row,
        );
        // Under a view or after a restore, the offset of a later version does not show that the rows are from different times.
        const lacksRow = change.lacksRow || outdated.size > 0;
        deliver({ ...update, change: { ...change, records, lacksRow } });
        for (const it of waiting.splice(0)) pass(it);
      });
    if (check) return void waiting.push(update);
    for (const it of waiting.splice(0)) pass(it);
    pass(update, isLive);
  }

  return { onUpdate, release };
};
