/**
 * Sends a page the events of one topic in one room. A subscription is *live* while it passes records on as they
 * arrive. If the page is slow or its right is in doubt, it only keeps its position, and catches up from the log later.
 */

import type { JoinedRoom } from '../../operator/user-report.ts';
import type { Position } from '../../records/room-record.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { PAGE_RECORDS_MAX, type FromServer, type MessageOf } from '../../wire/messages.ts';
import { assert } from '../invariants.ts';
import { asSent, changeIn } from '../log/change-marks.ts';
import { recentEventsSince } from '../log/current-events.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { RoomListener } from '../log/record-router.ts';
import { reportIfUnnoted } from '../log/restore-reports.ts';
import type { SavedRequest } from './saved-request.ts';
import { RoomRead, type Attempt, type ReadParts } from './room-read.ts';

/** What may arrive during the last step of catching up. With more there is another step. */
const HELD_MAX = 256;
const HELD_BYTES_MAX = 256 * 1024;
/** So many missed events are looked up at once. */
const FEW_EVENTS = 32;

/** What a page lacks at one moment. */
interface Missed {
  readonly offsets: readonly number[];
  readonly reached: number;
  readonly isAll: boolean;
}

type ResetCause = MessageOf<FromServer, 'reset'>['cause'];

/** As in the page's `follow`. */
interface Wishes {
  readonly last?: number | undefined;
  readonly changes?: boolean | undefined;
}

export class Subscription extends RoomRead implements RoomListener {
  readonly #last: number | undefined;
  /** Undefined for a page that was built before events could change. */
  readonly #wantsChanges: boolean | undefined;
  /** Only a timeline names both a position and `last`. */
  readonly #isTimeline: boolean;
  #isLive = false;
  /** The page has all records of the room up to this offset. */
  #after = -1;
  #held: { readonly records: LogRecord[]; bytes: number } | undefined;
  /** Whether the page holds back records that were sent as partial. */
  #isPartial = false;

  /** With 'live', the page has everything so far. */
  constructor(parts: ReadParts, after: Position | 'live' | undefined, { last, changes }: Wishes) {
    super(parts);
    this.#last = last;
    this.#wantsChanges = changes;
    this.#isTimeline = typeof after === 'object' && last !== undefined;
    parts.partition.router.add(parts.membership.room, this);
    if (after === 'live') [this.#isLive, this.#after] = [true, parts.partition.nextOffset - 1];
    else if (after === undefined) this.begin((attempt) => this.#start(attempt, after, undefined));
    else if (!this.#resumeAtOnce(after))
      this.begin((attempt) => this.#resumeEvents(attempt, after));
  }

  override save(): SavedRequest | undefined {
    return this.#isLive && !this.#isPartial
      ? { ...this.place, type: 'follow', last: this.#last, changes: this.#wantsChanges }
      : undefined;
  }

  describe(): JoinedRoom['subscriptions'][number] {
    return { topic: this.parts.partition.client.topic, isLive: this.#isLive };
  }

  override end(): void {
    this.parts.partition.router.remove(this.parts.membership.room, this);
    super.end();
  }

  onRecord(record: LogRecord): void {
    const { id, membership, partition } = this.parts;
    if (!this.#isLive) return this.#hold(record);
    if (!membership.maySend) return this.#fallBehind();
    const show = this.actorKind && this.showing;
    if (show instanceof Promise) {
      // Catching up waits for the user again.
      show.catch(() => {});
      return this.#fallBehind();
    }
    assert(record.offset > this.#after, 'a page gets each record once, and in order');
    // Only bridges have rounds.
    const hasMore = record.group?.hasMore ?? (partition.router.rounds.hasSource && this.#isInRound);
    this.#isPartial = hasMore;
    membership.page.output.sendRecord(
      id,
      show ? show(record) : record,
      this.#isPartial || undefined,
    );
    this.#after = record.offset;
  }

  /** Keeps what arrives during the last step of catching up. */
  #hold(record: LogRecord): void {
    const held = this.#held;
    if (held === undefined) return;
    held.bytes += record.encoded.length;
    const isTooMuch = held.records.push(record) > HELD_MAX || held.bytes > HELD_BYTES_MAX;
    if (isTooMuch || !this.parts.membership.maySend) this.#held = undefined;
  }

  onMark(mark: LogRecord): void {
    if (changeIn(mark) === undefined) return;
    if (this.#wantsChanges) return this.onRecord(asSent(mark));
    if (!this.#mustReload(mark.mark === 'erased')) return;
    if (this.#isTimeline || mark.mark === 'erased') return this.#reset('behind');
    // This may be a loop, which a reset would make repeat its events. A page that asks again shows what it is.
    this.fail('Unavailable', 'an event has changed: ask again');
  }

  onRoundAbandoned(): void {
    if (!this.#isLive || !this.#isPartial) return;
    if (this.parts.membership.maySend) this.#complete();
    else this.#fallBehind();
  }

  get #isInRound(): boolean {
    return this.parts.partition.router.rounds.isOpen(this.parts.membership.room);
  }

  /** Lets the partial records take effect. */
  #complete(): void {
    if (!this.#isPartial) return;
    const { id, membership } = this.parts;
    membership.page.output.send({ type: 'records', id });
    this.#isPartial = false;
  }

  onDeleted(): void {
    this.#reset('deleted');
  }

  /** Whether a change reaches this page only if it loads the events again. */
  #mustReload(isErasure: boolean): boolean {
    if (this.#wantsChanges !== undefined) return false;
    return isErasure || this.#last !== undefined;
  }

  #reset(cause: ResetCause): void {
    [this.#isLive, this.#held] = [false, undefined];
    this.begin((attempt) => this.#start(attempt, undefined, cause));
  }

  #fallBehind(): void {
    const { output, services } = this.parts.membership.page;
    if (output.isBlocked) services.counters.subscriptionsFallenBehind++;
    this.#isLive = false;
    this.begin((attempt) => this.#catchUp(attempt, undefined));
  }

  async #start(
    attempt: Attempt,
    after: Position | undefined,
    known: ResetCause | undefined,
  ): Promise<void> {
    const { id, membership, partition } = this.parts;
    const { room, page } = membership;
    const cause = known ?? (after && (await attempt.step(() => this.#whyUnusable(after))));
    const deletedAt =
      after && cause === 'deleted'
        ? partition.peek(({ rooms }) => rooms.get(room).deletedAt)
        : undefined;
    if (cause !== undefined)
      await attempt.whenAllowed(() => page.output.send({ type: 'reset', id, cause, deletedAt }));
    const isResumed = after !== undefined && cause === undefined;
    const last = this.#last;
    this.#after = isResumed ? after.offset : -1;
    if (last === undefined || (isResumed && last === 0)) return this.#catchUp(attempt, {});
    const [end, offsets] = await attempt.lookUp(() => {
      const range = { after: this.#after, before: partition.nextOffset };
      return Promise.all([
        range.before,
        partition.ask((store) => store.events.offsets(room, range, last + 1, 'newest')),
      ]);
    });
    const hasOlder = offsets.length > last;
    if (isResumed && hasOlder)
      await attempt.whenAllowed(() => page.output.send({ type: 'reset', id, cause: 'behind' }));
    // The changes that the page has missed lie between these events.
    if (this.#wantsChanges && isResumed && !hasOlder) return this.#catchUp(attempt, {});
    await attempt.sendAll(hasOlder ? offsets.slice(1) : offsets);
    // Later changes are in the events already, but only a position behind them tells that to the next `check`.
    this.#after = (this.#wantsChanges ? offsets.at(-1) : undefined) ?? end - 1;
    await this.#catchUp(attempt, isResumed && !hasOlder ? {} : { hasOlder });
  }

  /** Most pages that return have missed nothing, or what another page of the room has just been sent. */
  #resumeAtOnce(after: Position): boolean {
    const { id, membership, partition } = this.parts;
    if (!membership.maySend || this.#isInRound || this.actorKind !== undefined) return false;
    if (membership.page.services.others?.fence.isOpen(partition) === false) return false;
    const missed = recentEventsSince(partition, membership.room, after, this.#fewEvents);
    if (missed === undefined) return false;
    const { output } = membership.page;
    output.sendRecords(id, missed);
    output.send({ type: 'live', id });
    [this.#isLive, this.#after] = [true, partition.nextOffset - 1];
    return true;
  }

  get #fewEvents(): number {
    return Math.min(FEW_EVENTS, this.#last ?? Infinity);
  }

  /** For a page that has missed little, one look at the end of the room tells. */
  async #resumeEvents(attempt: Attempt, after: Position): Promise<void> {
    const { membership, partition } = this.parts;
    const most = this.#fewEvents;
    const lookUp = ({ events }: RoomStore): Missed | undefined => {
      const offsets = events.addedSince(membership.room, after, most + 1);
      if (offsets === undefined || offsets.length > most || this.#isInRound) return undefined;
      [this.#after, this.#held] = [after.offset, { records: [], bytes: 0 }];
      return { offsets, reached: partition.nextOffset - 1, isAll: true };
    };
    const missed = await attempt.lookUp(() => partition.ask(lookUp));
    await (missed ? this.#catchUp(attempt, {}, missed) : this.#start(attempt, after, undefined));
  }

  async #whyUnusable({ offset, timestampMs }: Position): Promise<ResetCause | undefined> {
    const { membership, partition } = this.parts;
    if (!(await partition.reach(offset, this.proofCount))) {
      const lost = { partition, room: membership.room };
      void reportIfUnnoted(membership.page.services.warnings, lost);
      return 'changed';
    }
    const [{ deletedAt, changedAt, erasedAt }, isThere] = await partition.ask(
      ({ rooms, events }) =>
        [rooms.get(membership.room), events.has(membership.room, offset, timestampMs)] as const,
    );
    if (deletedAt > offset) return 'deleted';
    if (!isThere) return erasedAt > offset ? 'behind' : 'changed';
    return changedAt > offset && this.#mustReload(erasedAt > offset) ? 'behind' : undefined;
  }

  /** With `live`, the page is told when it has caught up. */
  async #catchUp(
    attempt: Attempt,
    live: Pick<MessageOf<FromServer, 'live'>, 'hasOlder'> | undefined,
    known?: Missed,
  ): Promise<void> {
    const { id, membership } = this.parts;
    const { output } = membership.page;
    for (let isDone = false; !isDone; known = undefined) {
      let wasInRound = false;
      const missed =
        known ??
        (await attempt.lookUp(() => {
          wasInRound = this.#isInRound;
          return this.#missed();
        }));
      await attempt.sendAll(missed.offsets, this.#isPartial || undefined);
      this.#after = missed.reached;
      if (!missed.isAll) continue;
      const { showing } = this;
      const show = showing && (await showing);
      await attempt.whenAllowed(() => {
        if (live !== undefined) {
          output.send({ type: 'live', id, ...live });
          this.#isPartial = false;
        } else if (!wasInRound) this.#complete();
        live = undefined;
        if (this.#held === undefined) return;
        const records = show ? this.#held.records.map(show) : this.#held.records;
        this.#isPartial ||= this.#isInRound;
        output.sendRecords(id, records, this.#isPartial || undefined);
        if (!this.#isInRound) this.#complete();
        this.#after = this.#held.records.at(-1)?.offset ?? this.#after;
        [isDone, this.#isLive, this.#held] = [true, true, undefined];
      });
    }
  }

  /** Looks up what the page lacks at this moment. What arrives from now on is held. */
  #missed(): Promise<Missed> {
    const { membership, partition } = this.parts;
    const { room } = membership;
    const range = { after: this.#after, before: partition.nextOffset };
    this.#held = { records: [], bytes: 0 };
    return partition.ask(async (store) => {
      const marks = this.#wantsChanges ? store.events.changes(room, range, PAGE_RECORDS_MAX) : [];
      const events = await store.events.offsets(room, range, PAGE_RECORDS_MAX, 'oldest');
      const offsets = [...events, ...marks].sort((a, b) => a - b).slice(0, PAGE_RECORDS_MAX);
      const isAll = offsets.length < PAGE_RECORDS_MAX;
      return { offsets, reached: isAll ? range.before - 1 : offsets.at(-1)!, isAll };
    });
  }
}
