import type { SeenUnread } from '../link.ts';
import { copyKeyOf } from '../storage/format.ts';
import type { CopyName, UnreadState } from '../storage/format.ts';
import type { FromServer, MessageOf } from '../../wire/messages.ts';
import { Part, failureOf } from './part.ts';
import type { Context, Interest, RoomState } from './part.ts';
import type { OpenRequest } from './server-link.ts';
import type { Records } from './stored-copy.ts';
import type { Position } from '../../records/room-record.ts';

const UNKNOWN: UnreadState = { count: 0, readOffset: -1, lastOffset: -1 };

export interface UnreadSources {
  /** The latest events of the topic, if a view has them. */
  readonly events: () => Records | undefined;
  readonly user: () => string | undefined;
  /** Whether a marker waits for the server. Then the count has to live on without a front. */
  readonly onMarker: (isWaiting: boolean) => void;
}

/** The unread count of one topic in one room, and the read marker on its way to the server. */
export class UnreadCount extends Part<'unread'> {
  readonly #name: CopyName;
  readonly #sources: UnreadSources;
  #state: UnreadState;
  /** The latest state that is stored, or on its way to the storage. */
  #saved: SeenUnread | undefined;
  /** Whether this session has changed the state. No tab can then have a later one. */
  #hasChanged = false;
  #request: OpenRequest | undefined;
  #isAnswered = false;

  constructor(context: Context, room: RoomState, topic: string, sources: UnreadSources) {
    super(context, room);
    this.#name = { kind: 'unread', room: room.name, topic };
    this.#sources = sources;
    context.cache.use(copyKeyOf(this.#name));
    const { unread, usedAtMs = 0 } = context.cache.heads.get(copyKeyOf(this.#name)) ?? {};
    this.#state = unread ?? UNKNOWN;
    this.#saved = unread && { unread, usedAtMs };
    this.restart();
  }

  wanted(interest: Interest<'unread'>): void {
    const { markedOffset, seen } = interest.want;
    if (this.room.denial === undefined) {
      if (seen && !this.#hasChanged && seen.usedAtMs >= (this.#saved?.usedAtMs ?? 0))
        this.#take(seen.unread, seen.usedAtMs);
      if (markedOffset !== undefined) this.#mark(markedOffset);
    }
    this.#tell(interest, markedOffset !== undefined);
  }

  restart(): void {
    this.#stop();
    if (!this.room.isOpen) return;
    const { room, topic } = this.#name;
    const { after } = this.#state;
    this.#request = this.context.server.request({ type: 'count', room, topic, after }, (answer) => {
      if (answer.type === 'unread') this.#counted(answer, after);
      else if (answer.type === 'failed' && !this.retries(answer, () => this.restart())) {
        this.context.report(failureOf(answer), room);
        this.#set({ ...this.#state, markedOffset: undefined });
      }
    });
  }

  override forget(): void {
    this.#set(UNKNOWN);
  }

  close(): void {
    this.#stop();
    this.context.cache.release(copyKeyOf(this.#name));
  }

  #stop(): void {
    this.retry.clear();
    this.#request?.cancel();
    this.#request = undefined;
    this.#isAnswered = false;
  }

  #mark(wanted: number): void {
    const { cache, server } = this.context;
    const { readOffset, lastOffset, markedOffset = readOffset } = this.#state;
    const copied = cache.heads.get(copyKeyOf({ ...this.#name, kind: 'events' }))?.position;
    const known = Math.max(lastOffset, copied?.offset ?? -1);
    // If nothing is known, the server's first answer says what "all" is.
    const isAwaited = known < 0 && !this.#isAnswered && server.status.connection !== 'offline';
    const offset = wanted < Infinity || isAwaited ? wanted : known;
    if (offset <= markedOffset) return;
    const event = copied?.offset === offset ? copied : this.#sources.events()?.get(offset);
    const timestampMs =
      event?.timestampMs ?? (offset === lastOffset ? this.#state.atMs : undefined);
    const after = timestampMs ? { offset, timestampMs } : this.#state.after;
    this.#set({
      ...this.#state,
      after,
      markedOffset: offset,
      count: this.#estimate(offset, lastOffset),
    });
    if (this.#isAnswered) server.send({ type: 'read', id: this.#request!.id, offset });
  }

  #counted(
    { id, count, readOffset, lastOffset, atMs }: MessageOf<FromServer, 'unread'>,
    sent: Position | undefined,
  ): void {
    const isFirst = !this.#isAnswered;
    const { markedOffset: marked = -1 } = this.#state;
    // The room may have been deleted since the marker was set.
    const markedOffset = isFirst ? Math.min(marked, lastOffset) : marked;
    this.#isAnswered = true;
    this.failures = 0;
    const isAll = marked === Infinity && atMs && lastOffset >= 0;
    const after = isAll ? { offset: lastOffset, timestampMs: atMs } : this.#state.after;
    const state = { count, readOffset, lastOffset, atMs, after };
    // After a restore its offset may be that of another event, so the server has gone by its time.
    const isApplied = isFirst && atMs && marked === sent?.offset;
    if (isApplied || markedOffset <= readOffset || lastOffset < 0) return this.#set(state);
    if (isFirst) this.context.server.send({ type: 'read', id, offset: markedOffset });
    const estimate = Math.min(count, this.#estimate(markedOffset, lastOffset));
    this.#set({ ...state, count: estimate, markedOffset });
  }

  /** The count behind a marker that the server does not have yet. */
  #estimate(markedOffset: number, lastOffset: number): number {
    if (markedOffset >= lastOffset) return 0;
    const events = this.#sources.events();
    if (!events?.scan({ before: markedOffset + 1 }, 1).length) return this.#state.count;
    const user = this.#sources.user();
    return events.scan({ after: markedOffset }).filter(({ author }) => author !== user).length;
  }

  #set(unread: UnreadState): void {
    this.#hasChanged = true;
    this.#take(unread, this.context.clock.wallTimeMs());
  }

  #take(unread: UnreadState, usedAtMs: number): void {
    const { cache } = this.context;
    this.#state = unread;
    if (unread.markedOffset !== Infinity) {
      this.#saved = { unread, usedAtMs };
      if (unread === UNKNOWN) cache.drop(copyKeyOf(this.#name));
      else cache.save({ ...this.#name, ...this.#saved });
    }
    for (const interest of this.interests) this.#tell(interest, false);
    this.#sources.onMarker(unread.markedOffset !== undefined);
  }

  #tell(interest: Interest<'unread'>, isMarked: boolean): void {
    const { count, lastOffset } = this.#state;
    interest.tell({ count, lastOffset, isMarked, seen: this.#saved });
  }
}
