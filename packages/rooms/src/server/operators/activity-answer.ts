/** Collects this server's most expensive queries, its waiting writes and its refusals. */
import {
  longestWaiting,
  mostExpensive,
  newestRefusals,
  type Activity,
  type ActivityScope,
  type OpenQuery,
} from '../../operator/activity-report.ts';
import { chainIn } from '../../queries/virtual-topic.ts';
import type { PageConnection } from '../connections/page-connection.ts';
import type { Pages } from '../connections/pages.ts';
import { indexAdviceFor } from '../readers/index-advice.ts';
import type { QueryUsage } from '../readers/recipient.ts';
import type { Services } from '../services.ts';
import { readsOf } from './query-plan.ts';
import { fittingItems } from './user-answer.ts';

/** Other work runs after so many connections, queries and writes. */
const ITEMS_PER_STEP = 2000;
/** For each of the three lists, so that they fit into one answer. */
const LIST_CHARACTERS_MAX = 90 * 1024;

type FoundQuery = QueryUsage & Pick<OpenQuery, 'room' | 'user'>;

export async function describeActivity(pages: Pages, scope: ActivityScope): Promise<Activity> {
  const { services } = pages;
  const { room, user } = scope;
  let queries: FoundQuery[] = [];
  let waitingWrites: Activity['waitingWrites'][number][] = [];
  let queryCount = 0;
  let waitingCount = 0;
  let itemsInStep = 0;
  for (const page of user === undefined ? [...pages.welcomed()] : pages.ofUser(user)) {
    const found = queriesOf(page, room);
    const writes = page.rooms?.writes;
    for (const query of found) queries.push(query);
    for (const write of writes?.describe(room) ?? [])
      waitingWrites.push({ ...write, user: page.account.id });
    queryCount += found.length;
    waitingCount += writes?.waitingIn(room).length ?? 0;
    itemsInStep += 1 + found.length + (writes?.size ?? 0);
    if (itemsInStep < ITEMS_PER_STEP) continue;
    queries = mostExpensive(queries);
    waitingWrites = longestWaiting(waitingWrites);
    itemsInStep = 0;
    await services.logs.state.partition.changes.pause(0);
  }
  const refusals = services.refusals
    .ofKnownUsers()
    .filter((it) => it.room === (room ?? it.room) && it.user === (user ?? it.user));
  const explained = mostExpensive(queries).map((query) => explain(services, query));
  return {
    queryCount,
    waitingCount,
    refusalCount: refusals.length,
    queries: fittingItems(explained, LIST_CHARACTERS_MAX),
    waitingWrites: fittingItems(longestWaiting(waitingWrites), LIST_CHARACTERS_MAX),
    refusals: fittingItems(newestRefusals(refusals), LIST_CHARACTERS_MAX),
  };
}

function queriesOf(page: PageConnection, onlyRoom: string | undefined): FoundQuery[] {
  const found: FoundQuery[] = [];
  for (const { room, requests } of page.rooms?.localMemberships() ?? []) {
    if (onlyRoom !== undefined && room !== onlyRoom) continue;
    for (const request of requests.values()) {
      const usage = request.usage?.();
      if (usage) found.push({ ...usage, room, user: page.account.id });
    }
  }
  return found;
}

function explain({ app }: Services, query: FoundQuery): OpenQuery {
  const { topic, selection, isWasteful, rowsScanned, ...rest } = query;
  return {
    ...rest,
    reads: readsOf(app, topic, selection),
    rowsScanned: Math.ceil(rowsScanned),
    advice: isWasteful && !chainIn(selection) ? indexAdviceFor(selection) : undefined,
  };
}
