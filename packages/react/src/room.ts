/** Each hook takes `undefined` for a room, so that a component can render before its bus is open. */
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import type {
  Holding,
  Loading,
  Member,
  Preloaded,
  Readable,
  Room,
  RoomMessage,
  RoomStatus,
  RowsSnapshot,
  Store,
  TimelineSnapshot,
  WaitingWrite,
} from '@odradek/rooms';
import { pendingWrites } from '@odradek/rooms/client/pending-writes';
import { preloadedRows, preloadedTimeline } from '@odradek/rooms/preload';
import { useCallback, useEffect, useMemo } from 'react';
import { warnIfConfused } from './confusion.ts';
import { useSelected, useStore } from './store.ts';

const JOINING: RoomStatus = { state: 'joining', reason: undefined };
const NOT_READY: Loading = { isReady: false, error: undefined };
const NO_WRITES: readonly WaitingWrite[] = [];
const NO_MESSAGES: TimelineSnapshot<never> = {
  messages: [],
  hasOlder: false,
  isReady: false,
  error: undefined,
};
const NO_ROWS: RowsSnapshot<never> = {
  rows: /*@__PURE__*/ new Map<string, never>(),
  isReady: false,
  error: undefined,
};
const NOBODY: readonly Member[] = [];
/** React Native has no document. */
interface Host {
  readonly document?: EventTarget & { readonly hidden: boolean };
}
const HIDDEN: Store<boolean> = {
  getSnapshot: () => (globalThis as Host).document?.hidden ?? false,
  subscribe(listener) {
    (globalThis as Host).document?.addEventListener('visibilitychange', listener);
    return () => (globalThis as Host).document?.removeEventListener('visibilitychange', listener);
  },
};

/** These have met a room. If it is undefined again, the next bus may be that of another user. */
const used = /*@__PURE__*/ new WeakSet<Preloaded>();

export interface RowsOptions {
  /** What the server's `preload` has read. It is shown from the first render on, also on a server. */
  readonly preloaded?: Preloaded | undefined;
}

export const ROWS_OPTIONS: OptionTable<RowsOptions> = { preloaded: 'object' };

export interface TimelineOptions extends RowsOptions {
  /** How many messages to begin with. By default as many as were asked of `preload`, or 50. */
  readonly last?: number;
  /** Whether to mark the messages as read when they are rendered. A hidden tab does so when it becomes visible. */
  readonly markRead?: boolean;
}

const TIMELINE_OPTIONS: OptionTable<TimelineOptions> = {
  last: 'any',
  markRead: 'truthy',
  preloaded: 'object',
};

export interface TimelineView<V> extends TimelineSnapshot<V> {
  /** Adds older messages. Rejects if they can be loaded neither from the local copy nor from the server. */
  readonly loadOlder: (count?: number) => Promise<void>;
}

export interface RowView<V> extends Loading {
  /** Undefined if the room has no such row. */
  readonly row: RoomMessage<V> | undefined;
}

/** The last messages of a topic in a room, with this browser's pending ones. */
export function useTimeline<V>(
  room: Room | undefined,
  of: Holding<'events', Readable<V>>,
  options: TimelineOptions = {},
): TimelineView<V> {
  checkOptions('useTimeline', options, TIMELINE_OPTIONS);
  const { preloaded, last = preloaded?.last ?? 50, markRead = false } = options;
  const timeline =
    room && preloaded
      ? preloadedTimeline(room, of, preloaded, { last })
      : room?.timeline(of, { last });
  const first = useMemo(
    () => preloaded && preloadedTimeline(undefined, of, preloaded, { last }).getSnapshot(),
    [of, preloaded, last],
  );
  const snapshot = usePreloaded(timeline, preloaded, first, NO_MESSAGES);
  const isHidden = useStore(markRead ? HIDDEN : undefined, true);
  const unread = isHidden ? undefined : room?.unread(of);
  useEffect(() => unread?.markRead(), [unread, snapshot.messages]);
  const loadOlder = useCallback(async (count?: number) => timeline?.loadOlder(count), [timeline]);
  return useMemo(() => ({ ...snapshot, loadOlder }), [snapshot, loadOlder]);
}

/** The rows of a topic with `keep: 'latest'` in a room. */
export function useRows<V>(
  room: Room | undefined,
  of: Holding<'rows', Readable<V>>,
  options: RowsOptions = {},
): RowsSnapshot<NonNullable<V>> {
  checkOptions('useRows', options, ROWS_OPTIONS);
  const { preloaded } = options;
  const rows = room && preloaded ? preloadedRows(room, of, preloaded) : room?.rows(of);
  const first = useMemo(
    () => preloaded && preloadedRows(undefined, of, preloaded).getSnapshot(),
    [of, preloaded],
  );
  return usePreloaded(rows, preloaded, first, NO_ROWS);
}

/** One row. A change of another row renders nothing. */
export function useRow<V>(
  room: Room | undefined,
  of: Holding<'rows', Readable<V>>,
  key: string,
): RowView<NonNullable<V>> {
  const rows = room?.rows(of);
  const row = useStore(rows && { subscribe: rows.subscribe, getSnapshot: () => rows.get(key) });
  const loading = useStore<Loading, Loading>(
    rows && { subscribe: rows.subscribe, getSnapshot: () => rows.getLoading() },
    NOT_READY,
  );
  return { ...loading, row };
}

export function usePreloaded<Snapshot>(
  store: Store<Snapshot> | undefined,
  preloaded: Preloaded | undefined,
  first: Snapshot | undefined,
  empty: Snapshot,
): Snapshot {
  useEffect(() => void (store && preloaded && used.add(preloaded)), [store, preloaded]);
  const onServer = first ?? empty;
  return useSelected(
    store,
    (it) => it,
    preloaded && used.has(preloaded) ? empty : onServer,
    onServer,
  );
}

/** How many messages others have written since the user last read the room. */
export function useUnread(
  room: Room | undefined,
  of: Holding<'events', Readable<unknown>>,
): number {
  return useStore(room?.unread(of), 0);
}

/** The writes of a room, or of all rooms of a bus, that wait for the server, each with why it waits. */
export function usePendingWrites(
  of: Parameters<typeof pendingWrites>[0] | undefined,
): readonly WaitingWrite[] {
  return useStore(of && pendingWrites(of), NO_WRITES);
}

/** Whether the room is joined, or why not. */
export function useRoomStatus(room: Room | undefined): RoomStatus {
  warnIfConfused('useRoomStatus', 'room', room);
  return useStore(room, JOINING);
}

/** Who is in a room. With `state`, the user is shown there while the component is mounted. Give it in one component only. */
export function usePresence<State = unknown>(
  room: Room | undefined,
  state?: State,
): readonly Member<State>[] {
  const presence = room?.presence;
  const json: string | undefined = JSON.stringify(state);
  const isShown = json !== undefined;
  useEffect(
    () => (json === undefined ? undefined : presence?.set(JSON.parse(json))),
    [presence, json],
  );
  useEffect(() => (isShown ? () => presence?.clear() : undefined), [presence, isShown]);
  return useStore(presence, NOBODY) as readonly Member<State>[];
}
