/**
 * The share coordinator stores the delivery states of a share partition as state batches: ranges of offsets whose
 * records have the same delivery state and delivery count. This module merges updates into the stored batches.
 */
import type { StateBatch } from '../partitions/persister.ts';

/** Disjoint batches in the order of their offsets. Neighbours with the same state are one batch. */
export type StateBatches = readonly StateBatch[];

/**
 * Returns all batches without the offsets below `startOffset`. `stored` must be in order. The costs depend on `changed`
 * and on the stored batches between its first and last offset; the other ones are only copied.
 *
 * A changed state always replaces the stored one, even a final one (acknowledged or archived). For example, the share
 * coordinator may store an acknowledgement, but its response never reaches the partition leader. The leader then
 * delivers the record again, so the record's state changes again.
 */
export function mergeBatches(
  stored: StateBatches,
  changed: readonly StateBatch[],
  startOffset: number,
): StateBatches {
  const newer = from(startOffset, inOrder(changed));
  const older = from(startOffset, stored);
  const first = newer[0];
  const last = newer.at(-1);
  if (first === undefined || last === undefined) return older;
  // A neighbour that touches the changed offsets may have the same state.
  const begin = indexOfEnd(older, first.firstOffset - 1);
  let end = begin;
  while (end < older.length && older[end]!.firstOffset <= last.lastOffset + 1) end += 1;
  const touched = overlaid(older.slice(begin, end), newer);
  return [...older.slice(0, begin), ...touched, ...older.slice(end)];
}

/** Brings the batches of a request or of a record into order. Of batches that overlap, the later one counts. */
function inOrder(batches: readonly StateBatch[]): StateBatches {
  const isInOrder = batches.every(
    (it, index) => index === 0 || it.firstOffset > batches[index - 1]!.lastOffset,
  );
  if (isInOrder) return batches;
  const middle = batches.length >> 1;
  return overlaid(inOrder(batches.slice(0, middle)), inOrder(batches.slice(middle)));
}

/** Returns `newer`, and the parts of `older` that it does not cover. */
function overlaid(older: StateBatches, newer: StateBatches): StateBatches {
  const result: StateBatch[] = [];
  let at = 0;
  let left = older[0];
  for (const batch of newer) {
    for (; left !== undefined && left.lastOffset < batch.firstOffset; left = older[++at])
      add(result, left);
    if (left !== undefined && left.firstOffset < batch.firstOffset)
      add(result, { ...left, lastOffset: batch.firstOffset - 1 });
    add(result, batch);
    while (left !== undefined && left.lastOffset <= batch.lastOffset) left = older[++at];
    if (left !== undefined && left.firstOffset <= batch.lastOffset)
      left = { ...left, firstOffset: batch.lastOffset + 1 };
  }
  for (; left !== undefined; left = older[++at]) add(result, left);
  return result;
}

function add(result: StateBatch[], next: StateBatch): void {
  const last = result.at(-1);
  if (
    last !== undefined &&
    last.lastOffset + 1 === next.firstOffset &&
    last.deliveryState === next.deliveryState &&
    last.deliveryCount === next.deliveryCount
  )
    result[result.length - 1] = { ...last, lastOffset: next.lastOffset };
  else result.push(next);
}

function from(startOffset: number, batches: StateBatches): StateBatches {
  const begin = indexOfEnd(batches, startOffset);
  const first = batches[begin];
  if (first === undefined) return [];
  if (first.firstOffset >= startOffset) return begin === 0 ? batches : batches.slice(begin);
  return [{ ...first, firstOffset: startOffset }, ...batches.slice(begin + 1)];
}

/** The index of the first batch that ends at the offset or above it. */
function indexOfEnd(batches: StateBatches, offset: number): number {
  let low = 0;
  let high = batches.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (batches[middle]!.lastOffset < offset) low = middle + 1;
    else high = middle;
  }
  return low;
}
