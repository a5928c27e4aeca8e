import type { User } from '../../../app/rules.ts';
import { tableOf } from '../../../app/tables.ts';
import type { Selection } from '../../../queries/selection.ts';
import { tableOfKey } from '../../../queries/tables.ts';
import { chainIn, readBy } from '../../../queries/virtual-topic.ts';
import { EMPTY_DIGEST, toggleRow } from '../../../records/digest.ts';
import { viewOf, type View } from '../../admission/views.ts';
import type { LogRecord } from '../../log/log-record.ts';
import type { Services } from '../../services.ts';
import {
  SHOW_ALL,
  viewInIndex,
  type Answer,
  type Beginning,
  type Outlet,
  type PastState,
} from './answer.ts';
import { CountAnswer } from './count-answer.ts';
import { summaryRecord } from './made-records.ts';
import type { Listen } from './relations/level.ts';
import { RelatedAnswer } from './relations/related-answer.ts';
import { withShiftedTime } from './shifted-times.ts';
import { TableAnswer } from './table-answer.ts';
import { TotalsAnswer } from './totals-answer.ts';
import { WindowAnswer } from './window-answer.ts';

/** Of a head, and of a query that has not begun. */
export const NO_ANSWER: Answer = {
  ranges: [],
  hasWork: false,
  bytes: 0,
  digest: EMPTY_DIGEST,
  summary: undefined,
  open() {},
  doubt() {},
  apply() {},
  async work() {},
  save: () => ({}),
};

export function createAnswer(
  outlet: Outlet,
  selection: Selection | undefined,
  beginning: Beginning,
  listen?: Listen,
): Answer {
  if (selection === undefined) return NO_ANSWER;
  if (selection.grouping) return new TotalsAnswer(outlet, selection, beginning);
  const chain = chainIn(selection);
  if (chain) return new RelatedAnswer(outlet, chain, beginning, listen);
  if (selection.limit === 0) return new CountAnswer(outlet, selection, beginning);
  if (selection.limit === Infinity) return new TableAnswer(outlet, selection, beginning);
  return new WindowAnswer(outlet, selection, beginning);
}

/** The argument of `open`. */
export function viewFor(
  services: Services,
  user: User,
  outlet: Outlet,
  selection: Selection,
): View {
  const { partition, room, wishes, onNewerRow } = outlet;
  const { topic } = partition.client;
  const viewIn = (table: string): View =>
    viewOf(services, user, room, topic, table, onNewerRow) ?? SHOW_ALL;
  const chain = chainIn(selection);
  if (chain) {
    const views = new Map(readBy(chain).map(({ table }) => [table, viewIn(table)]));
    return (row) => views.get(tableOfKey(row.key))?.(row);
  }
  const view = viewIn(selection.table);
  const inIndex = viewInIndex(view, tableOf(services.app, topic, selection.table)!, selection);
  if (wishes.views || wishes.changes === false) return inIndex;
  return (row) => withShiftedTime(inIndex(row), outlet.timeShift);
}

/** The argument of `open` in the topic of an actor. `show` changes values, and hides no row. */
export const actorViewOf =
  (show: (row: LogRecord) => LogRecord): View =>
  (row) =>
    row.value === null ? undefined : show(row);

/** As a page computes it. */
export function digestOfAnswer({ digest, summary }: Pick<PastState, 'digest' | 'summary'>): number {
  const record = summary && summaryRecord(summary);
  return record ? toggleRow(digest, record.offset, record.timestampMs) : digest;
}
