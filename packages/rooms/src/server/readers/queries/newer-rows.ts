/** A server cannot place a row that a later version of the app has written. This says which queries lack it, and when they try again. */
import { tablesOf } from '../../../app/tables.ts';
import { needsValues } from '../../../queries/selection.ts';
import type { ReadParts } from '../room-read.ts';
import type { QueryWishes } from '../saved-request.ts';
import type { PageCopy } from './page-copy.ts';
import { indexesOf, type Query } from './query-names.ts';

/** After a rollback, a bridge rewrites all newer rows, and each of them must not cost a scan. */
const ASK_AGAIN_MS = 5000;

export function mayLackNewerRow(
  { selection, isViewed }: Query,
  table: string,
  hearsOfParents: boolean,
): boolean {
  if (selection === undefined) return false;
  return (
    hearsOfParents ||
    indexesOf(selection).some((it) => it.table === table && (isViewed || needsValues(it)))
  );
}

/**
 * Whether the page may show a row in place of a newer one, and ignores `erasedAt`. Only pages up to 0.3.0 name neither `lists`
 * nor `references`. They do not tell their version of the app, so those with the present one count, too.
 */
export function mayKeepErasedRows(
  { membership, partition }: ReadParts,
  { changes, lists, references }: QueryWishes,
): boolean {
  if (!changes || lists || references !== undefined) return false;
  const { app } = membership.page.services;
  const { topic } = partition.client;
  return [app.topics.get(topic), ...tablesOf(app, topic)].some((it) => (it?.version ?? 1) > 1);
}

/** Ends the query after a pause, in such a way that its page repeats it at once. */
export function askAgainSoon(
  { id, membership: { page } }: ReadParts,
  copy: PageCopy,
  hasEnded: () => boolean,
  end: () => void,
): void {
  const askAgain = (): void => {
    if (hasEnded()) return;
    copy.beforeFailure();
    const reason = 'the rows of a newer version have changed';
    page.output.send({ type: 'failed', id, errorName: 'Unavailable', reason, isMoved: true });
    end();
  };
  page.changes.pause(ASK_AGAIN_MS).then(askAgain, () => {});
}
