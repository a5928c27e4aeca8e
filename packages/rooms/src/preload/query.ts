import { serdes } from '@odradek/client/serdes';
import type { Room } from '../client/api.ts';
import { isNewer, type AnyTopic } from '../client/front/messages.ts';
import type { Query, QuerySnapshot } from '../client/front/queries/api.ts';
import { checkedQueryOf, queryWith } from '../client/front/queries/query.ts';
import type { Indexes, Queryable, QueryOptions } from '../queries/api.ts';
import { selectedOf } from '../queries/selected-rows.ts';
import type { Relations, WithOption } from '../queries/relations/api.ts';
import type { Selection } from '../queries/selection.ts';
import { splitName } from '../queries/tables.ts';
import { SUMMARY_KEY, nameOf, type Summary } from '../queries/virtual-topic.ts';
import { beginningOf, firstRows } from './first-snapshot.ts';
import { PRELOADED_VERSION, unescaped, type Preloaded, type PreloadedRecord } from './format.ts';
import { withBeginning } from './selections.ts';
import { constant } from './stores.ts';

const INDEXINGS = [undefined, 'stored', 'output'] as const;

const LOADING: QuerySnapshot<never> = {
  rows: [],
  hasMore: false,
  isComplete: false,
  isReady: false,
  error: undefined,
};

/**
 * As `query`, but it begins with the answer that the server's `preload` has read for the same room and options, and is ready
 * at once. Without a room, as on a server, it has only that answer.
 */
export function preloadedQuery<In, Out, I extends Indexes, W extends Relations<Out> = never>(
  room: Room | undefined,
  of: Queryable<In, Out, I>,
  preloaded: Preloaded,
  options?: NoInfer<QueryOptions<In, I> | QueryOptions<Out, I>> & WithOption<W>,
): Query<Out, NoInfer<W>> {
  return storeOf<Out>(room, of, preloaded, options) as Query<Out, W>;
}

function storeOf<Out>(
  room: Room | undefined,
  of: AnyTopic,
  preloaded: Preloaded,
  options: unknown,
): Query<Out> {
  const checked = checkedQueryOf(of, options);
  const { selection, mismatch, plan } = checked;
  const relations = plan?.code.preloadedRelations(
    splitName(of.name)[0],
    selection,
    plan,
    preloaded,
  );
  const fits =
    (!plan || !!relations) &&
    mismatch === undefined &&
    preloaded.version === PRELOADED_VERSION &&
    // The server's description may differ from this page's in its schema.
    INDEXINGS.some((indexing) => {
      const window = { ...selection, indexing };
      const followed = relations?.followedFor(window) ?? window;
      return unescaped(preloaded.topic) === nameOf(splitName(of.name)[0], followed);
    });
  const first = (): QuerySnapshot<Out> | undefined => {
    const own = firstAnswer<Out>(of, selection, preloaded);
    return own && relations ? relations.addTo(own) : own;
  };
  if (room === undefined)
    return {
      ...constant((fits && first()) || LOADING),
      loadMore() {},
      loadPrevious() {},
      isPending: () => false,
    };
  // This is no mistake: a page keeps its first answer while the user asks for others.
  if (!fits || unescaped(preloaded.room) !== room.name) return queryWith(room, of, checked);
  return queryWith<Out>(room, of, checked, (ordinary) => {
    const { loadMore, loadPrevious, isPending } = ordinary;
    const store = withBeginning(room, ordinary, preloaded, first, relations);
    return Object.assign(store, { loadMore, loadPrevious, isPending });
  });
}

/** Undefined if the schema is asynchronous. */
function firstAnswer<V>(
  table: AnyTopic,
  selection: Selection,
  preloaded: Preloaded,
): QuerySnapshot<V> | undefined {
  const beginning = beginningOf(preloaded, Infinity);
  const summary = beginning.records.find(({ key }) => key === SUMMARY_KEY)?.value;
  const hasMore = !!summary && 'last' in (serdes.json.deserialize(summary) as Summary);
  const rows = beginning.records.filter(({ key }) => key).map((row) => [row.key!, row] as const);
  const records = selectedOf(table, selection, rows).map(([, row]) => row as PreloadedRecord);
  const first = firstRows<V>(table, { ...beginning, records });
  const isComplete =
    !preloaded.hasGaps &&
    records.length === rows.length &&
    !records.some((it) => isNewer(table, it));
  return first && { ...first, rows: [...first.rows.values()], hasMore, isComplete };
}
