import { ClientClosed } from '@odradek/client/client-errors';
import { asyncIterator } from '@odradek/ports';
import { splitName } from '../../queries/tables.ts';
import { STAMPED_MIN, type Position } from '../../records/room-record.ts';
import { PAGE_RECORDS_MAX } from '../../wire/messages.ts';
import type { FollowOptions, RoomMessage } from '../api.ts';
import { RoomError, type Failure } from '../errors.ts';
import type { Update } from '../link.ts';
import { bytesOf } from '../record-bytes.ts';
import type { CopiedRecord } from '../storage/format.ts';
import { reachedOf } from '../undone.ts';
import { KnownRows } from './known-rows.ts';
import type { Activity, RoomContext } from './lazy-store.ts';
import { decodeMessage, eventIdOf, isNewer, skip } from './messages.ts';
import type { AnyTopic } from './messages.ts';
import type { Wanted } from './wants.ts';

type Item = { readonly id: string; readonly record: CopiedRecord } | 'reset';
type RecordsUpdate = Extract<Update<'feed'>, { type: 'records' }>;

/** With more in its buffer, a loop stops its feed. It asks for a new one when it has worked through the buffer. */
const BUFFER_BYTES = 2 * 2 ** 20;
/** So often a loop asks for its rows again without having caught up in between. */
const REPAIRS_MAX = 4;
const DONE = { done: true, value: undefined } as const;

/** Throws RangeError. Returns how many of the last records the loop begins with, if it does. */
export function lastOf({ from = 'latest' }: FollowOptions): number | undefined {
  if (from === 'latest') return 0;
  if (from === 'earliest') return undefined;
  const { last, offset = -1, timestampMs } = from as { last?: number } & Partial<Position>;
  const isPosition =
    [offset, timestampMs].every(Number.isSafeInteger) && offset >= 0 && offset < 1e15;
  if (last === Infinity) return undefined;
  if (Number.isInteger(last) && last! >= 0 && last! <= PAGE_RECORDS_MAX) return last;
  if (last === undefined && isPosition) return undefined;
  throw new RangeError(
    `\`from\` must be 'latest', 'earliest', { last: 0 to ${PAGE_RECORDS_MAX} } or a message that is not pending`,
  );
}

/** One loop over the records of a room. It alone knows its position, so it outlives connections and sessions. */
export class FollowLoop<V> implements AsyncIterator<RoomMessage<V>, undefined>, Activity {
  /** @internal As in `LazyStore`. */
  readonly __v_skip = true;
  readonly #room: RoomContext;
  readonly #topic: AnyTopic;
  readonly #options: FollowOptions;
  /** The calls of `next` that wait. */
  readonly #waiting: (() => void)[] = [];
  readonly #joined: Wanted | undefined;
  /** New items are added to `#arrived`. `#due` has older ones, the next one last. */
  readonly #arrived: Item[] = [];
  readonly #due: Item[] = [];
  #bufferBytes = 0;
  /** Of the last record that has arrived. */
  #after: Position | undefined;
  /** Set until the beginning is fixed. With 0, the loop asks for the last record only to learn its position. */
  #last: number | undefined;
  /** Undefined if the loop has events, has begun at a position, or has too many rows. */
  #rows: KnownRows | undefined;
  /** Set while the server sends all rows again, for which `#after` has gone back. */
  #reached: Position | undefined;
  /** While the loop learns the keys of its rows, those up to this offset are no news to it. */
  #knownUpTo = -1;
  /** In a table of events, the last `count` of those. The loop begins with them. */
  #past: { readonly count: number; readonly items: Exclude<Item, 'reset'>[] } | undefined;
  /** The last time at which the loop lacked no deletion. The server tells from it whether tombstones may have expired. */
  #completeAtMs: number | undefined;
  /** Whether the present feed has caught up. */
  #isLive = false;
  #repairs = 0;
  /** Set only for the moment in which the feed is told. */
  #digests: readonly number[] | undefined;
  #feed: Wanted | undefined;
  #error: Error | undefined;
  #isEnded = false;

  /** Each `for await` over the result is a loop of its own. */
  static iterable<V>(
    room: RoomContext,
    topic: AnyTopic,
    options: FollowOptions,
  ): AsyncIterable<RoomMessage<V>> {
    return { [asyncIterator]: () => new FollowLoop<V>(room, topic, options) };
  }

  constructor(room: RoomContext, topic: AnyTopic, options: FollowOptions) {
    const { from, signal } = options;
    this.#room = room;
    this.#topic = topic;
    this.#options = options;
    this.#last = lastOf(options);
    if (typeof from === 'object' && 'offset' in from)
      this.#after = { offset: from.offset, timestampMs: from.timestampMs };
    else this.#rows = new KnownRows();
    this.#completeAtMs = this.#after?.timestampMs;
    if (!room.begin(this)) throw new ClientClosed('the client is closed');
    // The room stays joined between two feeds.
    this.#joined = room.wants.add({ want: () => ({ kind: 'status', room: room.name }) });
    this.#startFeed();
    signal?.addEventListener('abort', this.end);
    if (signal?.aborted) this.end();
  }

  async next(): Promise<IteratorResult<RoomMessage<V>, undefined>> {
    for (;;) {
      const item = this.#take();
      if (item === undefined) {
        await new Promise<void>((resolve) => this.#waiting.push(resolve));
        continue;
      }
      if (item === null) return DONE;
      if (item === 'reset') {
        try {
          this.#options.onReset?.();
        } catch (error) {
          this.end();
          throw error;
        }
        continue;
      }
      try {
        const value = await decodeMessage<V>(this.#topic, item.id, item.record);
        return this.#isEnded ? DONE : { done: false, value };
      } catch (error) {
        skip(this.#room, this.#topic, item.record, error);
        if (!isNewer(this.#topic, item.record)) continue;
        // To go on would pass over a record that the app's next version can handle.
        this.end();
        await this.#room.whenTried;
        throw new RoomError(this.#room.noteNewer(this.#topic), this.#room.name);
      }
    }
  }

  async return(): Promise<typeof DONE> {
    this.end();
    return DONE;
  }

  readonly end = (): void => {
    this.#isEnded = true;
    this.#stopFeed();
    this.#joined?.release();
    this.#clear();
    this.#room.ended(this);
    this.#options.signal?.removeEventListener('abort', this.end);
    this.#wake();
  };

  #wake(): void {
    while (this.#waiting.length > 0) this.#waiting.shift()!();
  }

  #clear(): void {
    this.#arrived.length = this.#due.length = this.#bufferBytes = 0;
  }

  /** Null at the end, and undefined while there is nothing. */
  #take(): Item | null | undefined {
    if (this.#isEnded) return null;
    if (this.#due.length === 0)
      while (this.#arrived.length > 0) this.#due.push(this.#arrived.pop()!);
    const item = this.#due.pop();
    if (item === undefined) {
      if (this.#error === undefined) return void (this.#feed ?? this.#startFeed());
      void Promise.resolve().then(this.end);
      throw this.#error;
    }
    if (item === 'reset') return item;
    this.#bufferBytes -= bytesOf(item.record);
    return item;
  }

  /** With `differs`, the server compares the loop's rows with its own. */
  #startFeed(differs = false): void {
    const before = this.#feed;
    const { name: room, wants } = this.#room;
    this.#isLive = false;
    this.#feed = wants.add<'feed'>({
      want: () => ({
        ...{
          kind: 'feed',
          room,
          topic: this.#topic.followedAs ?? this.#topic.name,
          after: this.#after,
          views: true,
          differs: this.#rows && differs,
          digests: this.#digests,
          completeAtMs: this.#completeAtMs,
        },
        // What is published after the loop has begun must not count as the past.
        ...(this.#last !== undefined && { last: Math.max(1, this.#last), holdsWrites: true }),
      }),
      onUpdate: (update) => {
        this.#receive(update);
        this.#wake();
      },
      onDetach: () => this.#fixBeginning(),
    });
    before?.release();
  }

  #stopFeed(): void {
    this.#feed?.release();
    this.#feed = undefined;
  }

  #fixBeginning(): void {
    if (this.#after !== undefined) this.#last = undefined;
  }

  #receive(update: Update<'feed'>): void {
    switch (update.type) {
      case 'records':
        if (!update.hasRows) this.#rows = undefined;
        if (update.pastUpTo !== undefined) this.#beginBehind(update.pastUpTo);
        if (this.#isLive || this.#after === undefined)
          this.#completeAtMs = this.#room.clock.wallTimeMs();
        for (const record of update.records)
          if (this.#advance(record, update)) this.#add(eventIdOf(update.writer, record), record);
          else if (this.#past) this.#keepPast(eventIdOf(update.writer, record), record);
        if (this.#rows?.isFull) {
          // The next feed tells the server that the loop cannot compare any more.
          this.#rows = undefined;
          return this.#stopFeed();
        }
        return this.#bufferBytes > BUFFER_BYTES ? this.#stopFeed() : undefined;
      case 'compare':
        this.#digests = this.#rows?.digestsBefore(update.bounds);
        this.#feed?.refresh();
        return void (this.#digests = undefined);
      case 'drop':
        return this.#rows?.drop(update.bounds);
      case 'live':
        return this.#onLive(update.digest);
      case 'reset':
        return update.resendsRows ? this.#resendRows() : this.#reset();
      case 'interrupted':
        this.#fixBeginning();
        return this.#startFeed();
      case 'failed':
        if (update.failure.errorName === 'PageOutdated')
          this.#room.outdated(update.failure.reason, this.#topic.name);
        return this.#fail(update.failure);
    }
  }

  /** A server sends all rows whatever `last` is. So the loop itself leaves out those that it has not asked for. */
  #beginBehind(offset: number): void {
    const count = this.#last;
    if (count === undefined || (count > 0 && !this.#topic.events)) return;
    this.#last = undefined;
    this.#knownUpTo = offset;
    if (count > 0) this.#past = { count, items: [] };
  }

  #keepPast(id: string, record: CopiedRecord): void {
    const { count, items } = this.#past!;
    // A repair sends rows again.
    if (!record.value || record.offset <= (items.at(-1)?.record.offset ?? -1)) return;
    if (items.push({ id, record }) > count) items.shift();
  }

  #addPast(): void {
    const items = this.#past?.items ?? [];
    this.#past = undefined;
    for (const { id, record } of items) this.#add(id, record);
  }

  /** Notes that a record has arrived, and returns whether it is new to the loop. */
  #advance(record: CopiedRecord, { hasRows: isRow, boundMs }: RecordsUpdate): boolean {
    const { key, value, offset, timestampMs } = record;
    if (timestampMs >= STAMPED_MIN) {
      const lane = { room: this.#room.name, topic: splitName(this.#topic.name)[0] };
      this.#room.shownOffsets.reachUnderView(lane, reachedOf(record, Infinity, boundMs));
    }
    // Under a view, a position comes as a record that is no row. A server of an earlier release ends a repair with one.
    if (isRow && key === null) return false;
    const isAhead = offset > (this.#after?.offset ?? -1);
    if (isAhead) this.#after = { offset, timestampMs };
    // A row that enters the view keeps its old offset.
    const isNews = offset > this.#knownUpTo;
    if (this.#rows && value) return this.#rows.add(record) && isNews;
    // The children of a parent that is hidden now all leave at one offset, so at most the first is ahead.
    const isNew = (isAhead && isNews) || this.#rows?.hasVersionUpTo(key!, offset) === true;
    return isNew && (this.#rows?.delete(key!) ?? true);
  }

  #add(id: string, record: CopiedRecord): void {
    if (this.#last === 0) return;
    if (this.#past) this.#addPast();
    this.#last = undefined;
    this.#arrived.push({ id, record });
    this.#bufferBytes += bytesOf(record);
  }

  #onLive(digest: number | undefined): void {
    const rows = this.#rows;
    if (rows && digest !== undefined && digest !== rows.digest) {
      if (this.#mayRepair()) this.#startFeed(true);
      return;
    }
    this.#addPast();
    for (const key of rows?.takeDropped() ?? []) {
      const { offset, timestampMs } = this.#after ?? this.#reached!;
      const tombstone = { offset, timestampMs, key, author: null, value: null, headers: [] };
      this.#add(`${offset}@${timestampMs}/${key}`, tombstone);
    }
    this.#last = this.#reached = undefined;
    this.#knownUpTo = -1;
    this.#repairs = 0;
    this.#isLive = true;
    this.#completeAtMs = this.#room.clock.wallTimeMs();
    this.#room.served(this.#topic.name);
  }

  /** Loads all rows again, because that is the only way to learn which have left. */
  #resendRows(): void {
    if (!this.#mayRepair()) return;
    if (this.#rows) this.#rows.drop([0, Infinity]);
    else if (this.#options.onReset) return this.#reset();
    else this.#goOnWithoutKeys();
    this.#reached = this.#after ?? this.#reached;
    this.#after = undefined;
    this.#startFeed();
  }

  /** A loop without `onReset` may keep no copy at all. So it goes on behind its position, and the app is told what it may miss. */
  #goOnWithoutKeys(): void {
    const reason = `the server cannot tell which rows of ${this.#topic.name} were deleted or have left the view since the loop's position: give \`follow\` an \`onReset\`, or begin with 'earliest'`;
    this.#room.report(new RoomError({ errorName: 'CopyDiffers', reason }, this.#room.name));
    this.#knownUpTo = Math.max(this.#knownUpTo, this.#after?.offset ?? -1);
    this.#rows = new KnownRows();
  }

  /** If it may not, the loop ends with an error. */
  #mayRepair(): boolean {
    if (this.#repairs++ < REPAIRS_MAX) return true;
    const reason = `the loop's rows of ${this.#topic.name} differ from the server's, also after fetching them again`;
    this.#fail({ errorName: 'CopyDiffers', reason });
    return false;
  }

  #reset(): void {
    this.#after = this.#last = this.#past = undefined;
    this.#knownUpTo = -1;
    this.#rows = new KnownRows();
    this.#clear();
    this.#arrived.push('reset');
    this.#startFeed();
  }

  #fail(failure: Failure): void {
    this.#error = new RoomError(failure, this.#room.name);
    this.#stopFeed();
  }
}
