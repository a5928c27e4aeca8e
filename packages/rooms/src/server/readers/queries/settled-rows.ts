/** Finds out which rows of an answer a page has in a copy from before. */
import { countInFront } from '../../../queries/ranges.ts';
import { EMPTY_DIGEST, toggleRow } from '../../../records/digest.ts';
import type { Position } from '../../../records/room-record.ts';
import type { Range } from '../differing-ranges.ts';
import type { Beginning, Tools } from './answer.ts';

/** A copy of at most so many rows is compared in one round trip. */
const ASKED_ONCE_ROWS_MAX = 200;

export const digestOfRows = (rows: readonly Position[]): number =>
  rows.reduce((all, it) => toggleRow(all, it.offset, it.timestampMs), EMPTY_DIGEST);

/** If nothing speaks against it, the page is taken to have the rows. The digest in `live` tells it otherwise. */
export const seemsToHave = (
  rows: readonly Position[],
  { after = -1, differs, saved }: Beginning,
): boolean =>
  saved
    ? saved.digest === digestOfRows(rows)
    : !differs && rows.every(({ offset }) => offset <= after);

/** Takes the rows in the order of their offsets, and returns those that the page lacks. It has no others afterwards. */
export async function lackedRows<Row extends Position>(
  rows: readonly Row[],
  compare: Tools['compare'],
): Promise<ReadonlySet<Row>> {
  const within = ({ from, to }: Range): Row[] =>
    rows.slice(
      countInFront(rows, (it) => it.offset < from),
      countInFront(rows, (it) => it.offset < to),
    );
  let dropped = new Set<Row>();
  await compare({
    all: { from: 0, to: (rows.at(-1)?.offset ?? -1) + 1, rows: rows.length },
    asksOnce: rows.length <= ASKED_ONCE_ROWS_MAX,
    scan: async (range, visit) => within(range).forEach(visit),
    replace: (ranges) => void (dropped = new Set(ranges.flatMap(within))),
  });
  return dropped;
}
