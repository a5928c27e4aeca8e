/**
 * A server tells a page nothing about a copy that nobody uses, and a view may come to hide its rows. So while a room is in
 * use, the session has a *watch* for each table of which it stores such copies. The server ends the watch as soon as the
 * user loses a row or a field of that table. A copy under a view that nobody uses is `verified` only while its watch lasts.
 */
import { chainIn, readBy, selectionIn, watchOf } from '../../queries/virtual-topic.ts';
import { STAMPED_MIN } from '../../records/room-record.ts';
import { Timer } from '../timer.ts';
import type { Context } from './part.ts';
import type { OpenRequest } from './server-link.ts';
import { baseOf } from './row-sets.ts';

const FIRST_MS = 100;
/** Each new watch is followed by a check of its copies. So the next one begins no sooner than this, and later for many copies. */
const PAUSE_MS_MIN = 5_000;
const PAUSE_MS_PER_COPY = 500;

interface Watch {
  readonly room: string;
  /** The name of its virtual topic. */
  readonly topic: string;
  readonly timer: Timer;
  /** Set from the `follow` to its end. */
  request: OpenRequest | undefined;
  /** The same request, once the server has answered it. */
  live: OpenRequest | undefined;
  /** By the monotonic clock. It is Infinity if the server does not know watches. */
  notBeforeMs: number;
}

type WatchContext = Pick<Context, 'clock' | 'server' | 'cache'>;

export class ViewWatches {
  readonly #context: WatchContext;
  readonly #check: (key: string) => void;
  readonly #usedRooms = new Set<string>();
  /** Those of the present connection, by `#idsOf`. */
  readonly #all = new Map<string, Watch>();

  /** `check` gets each copy that has a watch now, and that the server has yet to vouch for. */
  constructor(context: WatchContext, check: (key: string) => void) {
    this.#context = context;
    this.#check = check;
  }

  start(): void {
    for (const key of this.#context.cache.spare) this.#watch(key);
  }

  stop(): void {
    for (const { timer } of this.#all.values()) timer.clear();
    this.#all.clear();
  }

  onUse(room: string): void {
    const { heads, spare } = this.#context.cache;
    if (this.#usedRooms.has(room)) return;
    this.#usedRooms.add(room);
    for (const key of spare) if (heads.get(key)!.room === room) this.#watch(key);
  }

  /** The page has left the room, or the server has denied it. Either ends the room's requests. */
  onLeave(room: string): void {
    const nowMs = this.#context.clock.monotonicMs();
    this.#usedRooms.delete(room);
    for (const [id, watch] of this.#all) {
      if (watch.room === room) this.#end(watch);
      if (!this.#usedRooms.has(watch.room) && watch.notBeforeMs <= nowMs) this.#all.delete(id);
    }
  }

  /** Takes a copy whose use has ended. Returns whether it has a watch, and only needs a check. */
  onReleased(key: string): boolean {
    const { verified } = this.#context.cache;
    const watches = this.#liveWatchesOf(key);
    if (watches.length === 0) return false;
    if (watches.every(Boolean)) return !verified.has(key);
    verified.delete(key);
    this.#watch(key);
    return false;
  }

  /** Returns a function that tells whether a view can have hidden nothing of the copy since this call. */
  guard(key: string): () => boolean {
    const ids = this.#idsOf(key);
    const watches = this.#liveWatchesOf(key);
    return () => ids.every((id, at) => watches[at] && watches[at] === this.#all.get(id)?.live);
  }

  #liveWatchesOf(key: string): Watch['live'][] {
    return this.#idsOf(key).map((id) => this.#all.get(id)?.live);
  }

  /** "ROOM|VIRTUAL TOPIC" of the copy's watches, if it has rows under a view. That of a relation has keys from each table of its chain. */
  #idsOf(key: string): string[] {
    const head = this.#context.cache.heads.get(key);
    const position = head?.position ?? head?.draft?.load?.position;
    if (!head || !position || position.timestampMs < STAMPED_MIN || head.topic.endsWith('?'))
      return [];
    const selection = selectionIn(head.topic);
    const chain = chainIn(selection);
    const watched = chain ? readBy(chain) : selection.limit > 0 ? [selection] : [];
    return watched.map(({ table }) => `${head.room}|${watchOf(baseOf(head.topic), table)}`);
  }

  #copiesOf({ room, topic }: Watch): string[] {
    return [...this.#context.cache.heads].flatMap(([key, head]) =>
      head.room === room && this.#idsOf(key).includes(`${room}|${topic}`) ? key : [],
    );
  }

  #watch(key: string): void {
    const { cache, server } = this.#context;
    const { room } = cache.heads.get(key)!;
    if (!server.welcome || !this.#usedRooms.has(room)) return;
    for (const id of this.#idsOf(key)) this.#add(room, id);
  }

  #add(room: string, id: string): void {
    const watch = this.#all.get(id) ?? {
      room,
      topic: id.slice(room.length + 1),
      timer: new Timer(this.#context.clock),
      request: undefined,
      live: undefined,
      notBeforeMs: -Infinity,
    };
    this.#all.set(id, watch);
    this.#beginSoon(watch);
  }

  #beginSoon(watch: Watch): void {
    const waitMs = Math.max(FIRST_MS, watch.notBeforeMs - this.#context.clock.monotonicMs());
    if (!watch.request && !watch.timer.isSet && waitMs < Infinity)
      watch.timer.set(waitMs, () => this.#begin(watch));
  }

  #begin(watch: Watch): void {
    const { cache, clock, server } = this.#context;
    const { room, topic } = watch;
    const count = this.#copiesOf(watch).filter((key) => cache.spare.has(key)).length;
    if (count === 0) return;
    watch.notBeforeMs = clock.monotonicMs() + Math.max(PAUSE_MS_MIN, count * PAUSE_MS_PER_COPY);
    const follow = { type: 'follow', room, topic, changes: true, views: true } as const;
    watch.request = server.request(follow, (answer) => {
      if (answer.type === 'records') return;
      if (answer.type === 'live') {
        watch.live = watch.request;
        for (const key of this.#copiesOf(watch))
          if (!cache.verified.has(key) && this.#liveWatchesOf(key).every(Boolean)) this.#check(key);
        return;
      }
      this.#end(watch);
      if (answer.type === 'failed' && answer.errorName === 'InvalidRequest')
        watch.notBeforeMs = Infinity;
      this.#beginSoon(watch);
    });
  }

  #end(watch: Watch): void {
    if (watch.live)
      for (const key of this.#copiesOf(watch)) this.#context.cache.verified.delete(key);
    watch.timer.clear();
    watch.request?.cancel();
    watch.request = undefined;
    watch.live = undefined;
  }
}
