/** Finds out which records compaction has removed, so that the store can drop its pointers to them. */
import type { Remains } from '../../store/partition-store.ts';
import { readOnward, type ReadablePartition } from './read-onward.ts';

/** With more, only the longer ones are kept. */
const GAPS_MAX = 100_000;
const PAUSE_MS = 10;

export async function remainsOf(
  partition: ReadablePartition & { readonly logStart: number },
): Promise<Remains> {
  let gaps: Gaps = [];
  let [count, lengthMin, expected] = [0, 1, partition.logStart];
  for (let from = expected, end = partition.nextOffset; from < end;) {
    const { records, next } = await readOnward(partition, from);
    for (const { offset } of records) {
      if (offset - expected >= lengthMin) gaps.push([expected, offset]);
      expected = offset + 1;
    }
    while (gaps.length > GAPS_MAX) gaps = atLeast((lengthMin *= 2), gaps);
    [from, count] = [next, count + records.length];
    await partition.changes.pause(PAUSE_MS);
  }
  return { count, lacks: (offset) => isIn(gaps, offset) };
}

type Gaps = (readonly [from: number, to: number])[];

const atLeast = (length: number, gaps: Gaps): Gaps => gaps.filter((it) => it[1] - it[0] >= length);

function isIn(gaps: Gaps, offset: number): boolean {
  let low = 0;
  for (let high = gaps.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (gaps[middle]![1] <= offset) low = middle + 1;
    else high = middle;
  }
  return low < gaps.length && gaps[low]![0] <= offset;
}
