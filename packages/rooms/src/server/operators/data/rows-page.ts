/** Reads one page of a table, with a limit on the work and on the size of the answer. */
import type { BrowsedRecord, RowsPage, RowsRequest } from '../../../operator/data/api.ts';
import { hashOfText } from '../../../records/digest.ts';
import { ROWS_PER_STEP } from '../../log/select-rows.ts';
import { browsedRecord, shownKeyOf } from './browsed-record.ts';
import { invalid } from './requests.ts';
import { revisionOf, type RoomTable } from './room-table.ts';
import type { UserView } from './rule-trial.ts';
import { scanOfEvents, scanOfRows, type Found } from './scans.ts';
import { containsText, storedValueOf } from './values.ts';

/** A request ends after the step that reaches one of these. */
const WORK_MAX = { rows: 5000, steps: 64, bytes: 8 * 2 ** 20, answerCharacters: 2 ** 20 };

/** The checksum tells a position of another table or order, which would silently skip rows. */
const tokenOf = ({ room, table, index, order = 'asc' }: RowsRequest, position: string): string =>
  `${hashOfText(JSON.stringify([room, table, index, order, position])).toString(36)}:${position}`;

function positionIn(request: RowsRequest): string | undefined {
  const position = request.after?.slice(request.after.indexOf(':') + 1);
  if (position === undefined || tokenOf(request, position) === request.after) return position;
  throw invalid('`after` must be the `next` of a page with the same table, index and order.');
}

function matches(
  place: RoomTable,
  { contains, withHidden }: RowsRequest,
  { record, seen }: Found,
): boolean {
  const searched = seen && !withHidden ? seen.shown : record;
  if (searched === undefined) return false;
  return (
    !contains ||
    containsText(
      [shownKeyOf(place, record), storedValueOf(place.table, searched).value],
      contains.toLowerCase(),
    )
  );
}

export async function readPage(
  place: RoomTable,
  request: RowsRequest,
  view: UserView | undefined,
): Promise<RowsPage> {
  const { partition } = place;
  // It is read first, so that a write during the scan makes the console ask again.
  const revision = await revisionOf(place);
  const scan = partition.hasRows
    ? await scanOfRows(place, request, view)
    : scanOfEvents(place, request, view);
  let position = positionIn(request);
  const records: BrowsedRecord[] = [];
  if (view?.mayRead === false && !request.withHidden)
    return { records, next: undefined, scanned: 0, revision };
  const work = { rows: 0, steps: 0, bytes: 0, answerCharacters: 0 };
  const mayGoOn = (): boolean =>
    (Object.keys(work) as (keyof typeof work)[]).every((name) => work[name] < WORK_MAX[name]);
  do {
    if (work.steps++ > 0) await partition.changes.pause(0);
    const wanted = request.count - records.length;
    // One more row tells whether a next page exists. The steps grow with the number of rows that did not match.
    const step = await scan.step(
      position,
      Math.min(ROWS_PER_STEP, wanted + 1 + work.rows - records.length),
    );
    const matching = step.found.filter((it) => matches(place, request, it));
    const taken = matching.slice(0, wanted);
    const shown = await Promise.all(
      taken.map(({ record, seen }) => browsedRecord(place, record, 'listed', seen)),
    );
    const mayBeUnfit = view === undefined || request.withHidden;
    records.push(...shown.filter(({ problem }) => mayBeUnfit || problem === undefined));
    position = matching.length > wanted ? taken.at(-1)!.position : step.reached;
    work.rows += step.scanned;
    work.answerCharacters += JSON.stringify(shown).length;
    for (const { record } of step.found) work.bytes += record.sizeBytes;
  } while (position !== undefined && records.length < request.count && mayGoOn());
  const next = position === undefined ? undefined : tokenOf(request, position);
  return { records, next, scanned: work.rows, revision, notice: scan.notice };
}
