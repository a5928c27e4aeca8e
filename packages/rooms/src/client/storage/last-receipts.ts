/**
 * A restore loses the newest writes of a partition. So of all lanes in a partition that the device has forgotten, one receipt
 * tells whether any has lost something. One more for each topic tells that for the calls in a database, which can be
 * restored without the log.
 */
import { partitionOfRoom } from '../../records/partition.ts';
import type { Receipt } from '../../wire/messages.ts';
import type { KeptLane, LastReceipt } from './format.ts';

/** Adds the receipts of a forgotten lane, unless later ones stand for them. */
export function withForgotten(
  all: readonly LastReceipt[],
  { room, topic, newest, droppedCall, keptAtMs }: KeptLane,
  partitionCount: number,
): readonly LastReceipt[] {
  const partition = partitionOfRoom(room, partitionCount);
  const add = (receipt: Receipt, isCall: boolean): void => {
    const former = all.find(
      (it) =>
        it.topic === topic &&
        it.isCall === isCall &&
        (isCall || partitionOfRoom(it.room, partitionCount) === partition),
    );
    if (former && (former.receipt[2] - receipt[2] || former.receipt[1] - receipt[1]) > 0) return;
    all = [...all.filter((it) => it !== former), { room, topic, receipt, isCall, keptAtMs }];
  };
  add(newest, false);
  if (droppedCall) add(droppedCall, true);
  return all;
}
