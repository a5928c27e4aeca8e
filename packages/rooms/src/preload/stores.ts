import { subscribeOf } from '@odradek/ports';
import { checkOptions } from '@odradek/ports/options';
import type {
  Holding,
  Loading,
  Readable,
  Room,
  RowsSnapshot,
  LiveStore,
  Timeline,
  TimelineSnapshot,
} from '../client/api.ts';
import type { AnyTopic } from '../client/front/messages.ts';
import type { View } from '../client/front/view.ts';
import { LAST_OPTIONS } from '../client/option-tables.ts';
import { beginningOf, firstRows, firstTimeline, isOf, topicOf } from './first-snapshot.ts';
import type { Beginning } from './first-snapshot.ts';
import { unescaped } from './format.ts';
import type { Preloaded } from './format.ts';
import { PreloadedStore, isOfOtherUser, isSuperseded } from './preloaded-store.ts';
import { withBeginning } from './selections.ts';

interface Kind<Snapshot> {
  readonly name: Preloaded['kind'];
  readonly last: number;
  storeOf(room: Room, of: Readable<unknown>): LiveStore<Snapshot>;
  first(topic: AnyTopic, beginning: Beginning): Snapshot | undefined;
}

const LOADING = { isReady: false, error: undefined };
/** By the room's ordinary store for the same arguments. */
const stores = /*@__PURE__*/ new WeakMap<object, LiveStore<unknown>>();
const reported = /*@__PURE__*/ new WeakSet<Preloaded>();

/**
 * As `room.timeline`, but it begins with the events that the server's `preload` has read, and is ready at once. `last` is
 * that of `preload` by default. Without a room, as on a server, it has only those events.
 */
export function preloadedTimeline<V>(
  room: Room | undefined,
  of: Holding<'events', Readable<V>>,
  preloaded: Preloaded,
  options: { readonly last?: number | undefined } = {},
): Timeline<V> {
  checkOptions('preloadedTimeline', options, LAST_OPTIONS);
  const { last = preloaded.last } = options;
  const store =
    storeFor<TimelineSnapshot<V>>(room, of, preloaded, {
      name: 'events',
      last,
      storeOf: (it, topic) => it.timeline(topic as Readable<V>, { last }),
      first: firstTimeline,
    }) ?? constant({ ...LOADING, messages: [], hasOlder: false });
  if ('loadOlder' in store) return store as Timeline<V>;
  const loadOlder = async (count?: number): Promise<void> => {
    if (!(store instanceof PreloadedStore)) return;
    const end = store.subscribe(() => {});
    await (store.view as unknown as Timeline<V>).loadOlder(count).finally(end);
  };
  return Object.assign(store, { loadOlder });
}

/**
 * A store of the rows that begins with those that the server's `preload` has read, and is ready at once. Without a room,
 * as on a server, it has only those rows.
 */
export function preloadedRows<V>(
  room: Room | undefined,
  of: Holding<'rows', Readable<V>>,
  preloaded: Preloaded,
): LiveStore<RowsSnapshot<NonNullable<V>>> {
  const store = storeFor<RowsSnapshot<NonNullable<V>>>(room, of, preloaded, {
    name: 'rows',
    last: Infinity,
    storeOf: (it, topic) => it.rows(topic as Readable<V>),
    first: firstRows,
  });
  return store ?? constant({ ...LOADING, rows: new Map() });
}

export const constant = <Snapshot>(snapshot: Snapshot): LiveStore<Snapshot> => ({
  getSnapshot: () => snapshot,
  subscribe: subscribeOf(
    () => snapshot,
    () => () => {},
  ),
});

/** Undefined if there is neither a room nor anything to show. */
function storeFor<Snapshot extends Loading>(
  room: Room | undefined,
  of: Readable<unknown>,
  preloaded: Preloaded,
  kind: Kind<Snapshot>,
): LiveStore<Snapshot> | undefined {
  const topic = topicOf(of);
  const fits = isOf(preloaded, kind.name, topic);
  if (room === undefined) {
    const snapshot = fits ? kind.first(topic, beginningOf(preloaded, kind.last)) : undefined;
    return snapshot && constant(snapshot);
  }
  const ordinary = kind.storeOf(room, of) as View<unknown, Snapshot>;
  if (!fits) return ignored(preloaded, ordinary, `are not the ${kind.name} of ${topic.name}`);
  if (isOfOtherUser(preloaded, ordinary))
    return ignored(preloaded, ordinary, 'are for another user');
  // This is no mistake: a page keeps the data of its first room while the user visits others.
  if (unescaped(preloaded.room) !== room.name) return ordinary;
  if (topic.rowsIn)
    return withBeginning(room, ordinary, preloaded, () =>
      kind.first(topic, beginningOf(preloaded, kind.last)),
    );
  const known = stores.get(ordinary) as PreloadedStore<Snapshot> | undefined;
  if (known !== undefined && (known.isActive || known.start.preloaded === preloaded)) return known;
  if (isSuperseded(preloaded, ordinary)) return ordinary;
  const beginning = beginningOf(preloaded, kind.last);
  const start = { ...beginning, preloaded, snapshot: kind.first(topic, beginning) };
  if (known !== undefined) return Object.assign(known, { start });
  // Another description of the topic is another store. A raw one is not used to decode refused writes.
  const description: AnyTopic = { ...topic, isRaw: true };
  const view = kind.storeOf(room, description) as View<unknown, Snapshot>;
  const store = new PreloadedStore(room, view, ordinary, start);
  stores.set(ordinary, store);
  return store;
}

function ignored<S extends View<unknown, unknown>>(preloaded: Preloaded, store: S, why: string): S {
  const error = new RangeError(`${store.room.name}: the preloaded records ${why}, and are ignored`);
  // The caller may be rendering, when `onError` must not change any state.
  if (!reported.has(preloaded)) void Promise.resolve(error).then(store.room.report);
  reported.add(preloaded);
  return store;
}
