/** Sets of offsets, as lists of intervals with both ends included. */
export type Interval = readonly [first: number, last: number];

/** Adds an interval to a list. The intervals of the list may overlap until `united` is called. */
export const addInterval = (intervals: Interval[], first: number, last: number): void => {
  const before = intervals.at(-1);
  if (before !== undefined && first >= before[0] && first <= before[1] + 1)
    intervals[intervals.length - 1] = [before[0], Math.max(before[1], last)];
  else intervals.push([first, last]);
};

/** The same offsets as ordered intervals without overlaps. */
export const united = (intervals: readonly Interval[]): readonly Interval[] => {
  if (intervals.length < 2) return intervals;
  const result: Interval[] = [];
  for (const [first, last] of intervals.toSorted((a, b) => a[0] - b[0]))
    addInterval(result, first, last);
  return result;
};
