/** Answers `check` for a query. The page learns the digest of what it would get now, and nothing else. */
import { chainIn } from '../../../queries/virtual-topic.ts';
import type { FromPage, FromServer, MessageOf } from '../../../wire/messages.ts';
import { assert } from '../../invariants.ts';
import { isIndexed, whenIndexed } from '../../log/select-rows.ts';
import { Late } from '../../waiting.ts';
import type { Recipient } from '../recipient.ts';
import type { Outlet, Scan } from './answer.ts';
import { createAnswer, digestOfAnswer, viewFor } from './create-answer.ts';
import { hasViews, indexesOf, topicIn, type NoQuery, type Query } from './query-names.ts';
import { HOLD_MS_MAX } from './query-sender.ts';
import { ScanPace } from './scan-pace.ts';
import { isSuspect, stampOf } from './user-stamp.ts';

/** A change during the scan can make the digest wrong. Then the page follows the query for a moment. */
export async function checkQuery(
  page: Recipient,
  { id, room, topic: name, views, lists, after }: MessageOf<FromPage, 'check'>,
  query: Query | NoQuery,
  doubtedMs: number,
): Promise<FromServer> {
  const { services, account, changes } = page;
  const topic = topicIn(name);
  // A copy that cannot be compared may have what a view hides by now.
  if ('reason' in query ? hasViews(services.app, room, topic) : query.isViewed && !views)
    return { type: 'checked', id, verdict: 'deleted' };
  if ('reason' in query) return { type: 'failed', id, ...query };
  const { selection, isViewed, isPlain, viewedTables } = query;
  const isUrgent = isViewed && isSuspect(after, stampOf(services, await page.user()), doubtedMs);
  const untilMs = services.clock.monotonicMs() + (isUrgent ? HOLD_MS_MAX : Infinity);
  // A head or a count has no rows to take back, but the count of a relation has keys.
  if (!selection || (selection.limit === 0 && !isUrgent && !chainIn(selection)))
    return { type: 'checked', id, verdict: 'valid' };
  // A page that can list its rows follows the query, and then loses its copy only if that has something hidden.
  const whenLate: FromServer = lists
    ? { type: 'checked', id, verdict: 'valid', changedAt: after.offset + 1 }
    : { type: 'checked', id, verdict: 'deleted' };
  const { partition } = services.logs.of(topic, room);
  const outlet: Outlet = {
    partition,
    room,
    isViewed,
    isPlain,
    viewedTables,
    wishes: { views },
    maySend: true,
    send() {},
  };
  const answer = createAnswer(outlet, selection, {});
  for (const index of indexesOf(selection)) {
    if (isUrgent && !(await isIndexed(partition, room, index))) return whenLate;
    await whenIndexed(partition, room, index);
  }
  answer.open(viewFor(services, await page.user(), outlet, selection));
  const pace = new ScanPace(page);
  let bytes = 0;
  const step = async (scan: Scan): Promise<void> => {
    const run = (): Promise<boolean> =>
      partition.ask((store) => store.step(() => pace.tryStep(store, scan)));
    do {
      if (services.clock.monotonicMs() + pace.waitMs > untilMs) throw new Late();
      await changes.until(() => pace.waitMs === 0, pace.waitMs);
    } while (!(await account.readsOf(true).run(page, run)));
    const more = query.bytes + answer.bytes - bytes;
    const problem = account.whyFull(more);
    if (problem !== undefined) throw new RangeError(problem);
    account.heldBytes += more;
    bytes += more;
  };
  try {
    await answer.work({
      step,
      compare: async () => assert(false, 'a new answer compares nothing'),
    });
    return { type: 'checked', id, verdict: 'valid', digest: digestOfAnswer(answer) };
  } catch (error) {
    if (error instanceof Late) return whenLate;
    if (isUrgent) return { type: 'checked', id, verdict: 'deleted' };
    throw error;
  } finally {
    account.heldBytes -= bytes;
  }
}
