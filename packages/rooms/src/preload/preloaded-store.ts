/** A store that begins with preloaded records. It imports only types from the client, so other pages do not load it. */
import { subscribeOf } from '@odradek/ports';
import type { Loading, Room, Store, TimelineSnapshot } from '../client/api.ts';
import type { View } from '../client/front/view.ts';
import { isSameRecord } from '../client/store/same-record.ts';
import { addClaim } from './claims.ts';
import type { Beginning } from './first-snapshot.ts';
import { offsetOf, unescaped } from './format.ts';
import type { Preloaded } from './format.ts';
import { isRefuted, isSameVersion, refute } from './refuted.ts';
import { isFromBeforeRestore, reachedBy, undoneOffsetOf } from './undoing.ts';

const NOTHING: Beginning = { records: [], hasOlder: false, completeAtMs: undefined };

export interface Start<Snapshot> extends Beginning {
  readonly preloaded: Preloaded;
  readonly snapshot: Snapshot | undefined;
}

export class PreloadedStore<Snapshot extends Loading> implements Store<Snapshot> {
  /** @internal As in `LazyStore`. */
  readonly __v_skip = true;
  start: Start<Snapshot>;
  /** Nobody else has it, so no other store shows records that the server has not confirmed to this page. */
  readonly view: View<unknown, Snapshot>;
  readonly #room: Room;
  /** The view's snapshot before its first render. */
  #blank: Snapshot | undefined;
  readonly #ordinary: Store<Snapshot>;
  /** Whether the view has begun without the preloaded records, because they were superseded. */
  #hasSkipped = false;
  #begun: Preloaded | undefined;
  #shown: readonly [ofView: Snapshot, ready: Snapshot] | undefined;

  constructor(
    room: Room,
    view: View<unknown, Snapshot>,
    ordinary: Store<Snapshot>,
    start: Start<Snapshot>,
  ) {
    this.#ordinary = ordinary;
    this.#room = room;
    this.view = view;
    this.start = start;
  }

  get isActive(): boolean {
    return this.view.wanted !== undefined;
  }

  readonly getSnapshot = (): Snapshot => {
    const snapshot = this.view.getSnapshot();
    if (this.#isOfOtherUser() || this.#room.getSnapshot().state === 'left') return snapshot;
    if (this.isActive ? this.#hasSkipped : isSuperseded(this.start.preloaded, this.view)) {
      const ordinary = this.#ordinary.getSnapshot();
      return ordinary.isReady && !snapshot.isReady ? ordinary : snapshot;
    }
    if (!this.isActive || snapshot === this.#blank) return this.start.snapshot ?? snapshot;
    if (snapshot.isReady) return snapshot;
    if (this.#shown?.[0] !== snapshot) this.#shown = [snapshot, { ...snapshot, isReady: true }];
    return this.#shown[1];
  };

  readonly subscribe = subscribeOf(this.getSnapshot, (listener) => {
    if (!this.isActive) this.#begin();
    const ends = [this.view.subscribe(listener)];
    // Without the option `user`, a page learns later who its user is.
    if (this.view.room.user() === undefined) ends.push(this.#room.subscribe(() => this.#check()));
    return () => {
      this.#noteIfRestored();
      for (const end of ends) end();
    };
  });

  #begin(): void {
    const { view, start } = this;
    this.#hasSkipped = isSuperseded(start.preloaded, view);
    view.emptySeed = undefined;
    if (this.#hasSkipped) return void (view.seed = undefined);
    const wasReplaced = this.#begun === start.preloaded && view.seed === undefined;
    [this.#begun, this.#blank] = [start.preloaded, view.getSnapshot()];
    if (!this.#isOfOtherUser()) addClaim(view, start.preloaded, start.records, true);
    this.#show(this.#isOfOtherUser() ? NOTHING : start);
    // If the local copy has gone since then, these records must not bring it back.
    if (wasReplaced) view.seed = undefined;
  }

  /** The view notes by itself if its offset goes back. */
  #noteIfRestored(): void {
    const { view } = this;
    const { records, preloaded } = this.start;
    const last = records.at(-1);
    if (view.seed !== undefined || view.marks.lastOffset !== last?.offset) return;
    const isIntact =
      preloaded.kind === 'rows'
        ? records.every((it) => !it.key || isSameRecord(it, view.store.confirmed(it.key)))
        : (view.getSnapshot() as Loading as TimelineSnapshot<unknown>).messages.some((it) =>
            isSameVersion(last, it),
          );
    if (!isIntact) refute(view.room, preloaded);
  }

  #isOfOtherUser(): boolean {
    return isOfOtherUser(this.start.preloaded, this.view);
  }

  #check(): void {
    if (this.view.seed === undefined || !this.#isOfOtherUser()) return;
    this.#show(NOTHING);
    this.view.wanted?.refresh();
  }

  #show({ records, hasOlder, completeAtMs }: Beginning): void {
    const { view } = this;
    const { writer = '' } = view.room.mirror;
    const lastOffset = records.at(-1)?.offset ?? -1;
    const ownSequence = records.findLast(({ origin }) => origin?.[0] === writer)?.origin![1] ?? 0;
    const reached = reachedBy(this.start.preloaded);
    const change = { isFirst: true, records, hasOlder, lastOffset, writer, ownSequence, reached };
    view.update({
      change,
      completeAtMs,
      isReady: false,
      failure: undefined,
      count: 0,
      fill: 'loading',
    });
    const { user, hasChanges, changedAt, atMs, highMs, boundMs } = this.start.preloaded;
    const times = { changedAt, atMs, highMs, boundMs };
    if (records.length > 0)
      view.seed = { user: unescaped(user), records, hasOlder, hasChanges, ...times };
    else view.emptySeed = times;
  }
}

/** Whether this tab shows or has shown a later state of the view's topic and room than the preloaded one. */
export function isSuperseded(
  preloaded: Preloaded,
  { room, lane }: View<unknown, unknown>,
): boolean {
  const lastOffset = offsetOf(preloaded);
  const views = [...room.mirror.lanes.watchersOf(lane)] as Partial<View<unknown, unknown>>[];
  const isPassed =
    room.shownOffsets.get(lane) > lastOffset ||
    views.some(({ marks }) => marks !== undefined && marks.lastOffset > lastOffset);
  if (isRefuted(room, preloaded) || isFromBeforeRestore(room, lane, preloaded)) return true;
  return isPassed && undoneOffsetOf(room, lane, preloaded) === undefined;
}

export function isOfOtherUser({ user }: Preloaded, view: View<unknown, unknown>): boolean {
  const id = view.room.user()?.id;
  return id !== undefined && id !== unescaped(user);
}
