/** Which runs are merged, and which entries a merge drops. */
import {
  DELETION,
  isFlagged,
  isSameGroup,
  kindAt,
  offsetAt,
  ROW,
  STAMP,
  WRITE,
} from './entries.ts';
import type { Progress } from './manifest.ts';
import { NO_WORDS, type Run } from './scan.ts';

const MERGED_RUNS_MIN = 4;
/** A merge has a buffer for each of its runs. */
const MERGED_RUNS_MAX = 32;
const REMEMBERED_MINUTES = 30 * 24 * 60;
const OLD_WRITES_MAX = 1024;

/**
 * The newest runs, from the oldest one on whose successors together are twice as large as it. So the number of runs, and
 * how often an entry is written, are both logarithmic. Empty if no merge is due.
 */
export function runsToMerge<R extends Run>(runs: readonly R[]): R[] {
  let first = runs.length;
  for (let index = runs.length - 1, newer = 0; index >= 0; newer += runs[index--]!.count)
    if (2 * runs[index]!.count <= newer) first = index;
  return runs.length - first < MERGED_RUNS_MIN ? [] : runs.slice(first, first + MERGED_RUNS_MAX);
}

/**
 * Returns a function that is called with all entries in order, and says which are still needed.
 *
 * - A write is kept for 30 days, and then for as long as its offset is in the log. The start of a log of rows does not
 *   move, so there only the last 1,024 writes of each writer in a room are kept longer.
 * - A deleted row is kept for 30 days. A page that was away for longer learns of it through the digest.
 * - The last deletion of a room is kept for good.
 *
 * @param isOldest - whether no older run exists, in which a deleted row could still be
 */
export function neededEntries(
  { logStart, hasRows }: Progress,
  nowMinute: number,
  isOldest: boolean,
): (words: Uint32Array, at: number) => boolean {
  let groupWords: Uint32Array = NO_WORDS;
  let groupAt = 0;
  let start = logStart;
  let writes = 0;
  const isRecent = (minute: number): boolean => nowMinute - minute <= REMEMBERED_MINUTES;
  return (words, at) => {
    if (groupWords === NO_WORDS || !isSameGroup(words, at, groupWords, groupAt)) {
      groupWords = words;
      groupAt = at;
      start = logStart;
      writes = 0;
    }
    const kind = kindAt(words, at);
    const offset = offsetAt(words, at);
    if (kind === DELETION) {
      start = Math.max(start, offset + 1);
      return true;
    }
    if (kind === WRITE) {
      const isAmongLast = ++writes <= OLD_WRITES_MAX;
      return isRecent(words[at + STAMP]!) || (offset >= logStart && (isAmongLast || !hasRows));
    }
    if (offset < start) return false;
    return !(kind === ROW && isOldest && isFlagged(words, at)) || isRecent(words[at + STAMP]!);
  };
}
