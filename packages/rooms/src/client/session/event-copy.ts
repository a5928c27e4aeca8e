import { targetOf } from '../../records/changes.ts';
import { PAGE_RECORDS_MAX } from '../../wire/messages.ts';
import type { FromServer, MessageOf } from '../../wire/messages.ts';
import type { CopiedRecord } from '../storage/format.ts';
import { Copy } from './copy.ts';
import type { ViewState } from './copy-views.ts';
import { failureOf, recordsOf } from './part.ts';
import type { Interest } from './part.ts';
import type { Answer, OpenRequest } from './server-link.ts';
import { changedBy, positionOf, rangeOf } from './stored-copy.ts';

/** If more changes wait for events that are only in the storage, those events are deleted. */
const CHANGES_MAX = 1_000;

/** The latest events of a room, without a gap. New ones push out old ones that no view wants. */
export class EventCopy extends Copy<'events'> {
  #staged: (readonly CopiedRecord[])[] = [];
  #loaded = 0;
  #reading: Promise<void> | undefined;
  #paging: OpenRequest | undefined;
  #isTrimmed = false;
  /** After a change, views get all that they may have shown again, which can be more than they have asked for. */
  #resent: 'count' | 'keep' = 'count';
  /**
   * How many events each view showed when the copy was sent anew, or when it came from another session. It keeps them
   * until the copy has as many again, because a list that shrinks for a moment loses its scroll position.
   */
  readonly #refills = new Map<Interest<'events'>, number>();
  readonly #served = new WeakSet<Interest<'events'>>();
  /** The copy was discarded, and has not been live since. */
  #isAwaited = false;

  override wanted(interest: Interest<'events'>): void {
    const { seenOffset, seed, count, isBlank } = interest.want;
    if (!this.#served.has(interest) && seenOffset >= 0 && !isBlank && !seed && count < Infinity)
      this.#refills.set(interest, count);
    this.#served.add(interest);
    if (this.phase === 'live') this.failure = undefined;
    this.#resent = 'count';
    super.wanted(interest);
    this.#fill();
  }

  override restart(): void {
    super.restart();
    this.#fill();
  }

  override released(): void {
    for (const interest of this.#refills.keys())
      if (!this.interests.has(interest)) this.#refills.delete(interest);
  }

  override forget(): void {
    super.forget();
    this.#refills.clear();
  }

  protected override receive(answer: Answer, body: Uint8Array): void {
    super.receive(answer, body);
    if (answer.type !== 'reset' || !(answer.cause === 'deleted' || answer.hides)) return;
    // No view may keep what is deleted or hidden.
    this.#refills.clear();
    this.tell();
  }

  protected read(): Promise<void> {
    return this.stored.readEvents(Math.max(1, this.#missing));
  }

  protected stage(records: readonly CopiedRecord[]): void {
    this.#staged.push(records);
    if (this.phase !== 'live') this.#loaded += records.length;
  }

  protected commit(): CopiedRecord[] {
    const { stored } = this;
    const { records } = stored;
    // Pages that were loaded once stay in the copy, so it never shrinks.
    const kept = Math.max(records.size, this.#most('keep'));
    const added: CopiedRecord[] = [];
    for (const record of this.#staged.splice(0).flat()) {
      if (record.offset <= (this.position?.offset ?? -1)) continue;
      // Until `live` tells, the first of the `last` records may have others in front of it.
      if (this.position === undefined && this.phase !== 'live') stored.hasOlder = true;
      this.position = positionOf(record);
      this.ownSequence = Math.max(this.ownSequence, record.sequence ?? 0);
      if (targetOf(record) === undefined) {
        records.set(record.offset, record);
        added.push(record);
      } else this.#change(record);
    }
    const excess = records.size - kept;
    if (excess > 0) {
      stored.hasOlder = this.#isTrimmed = true;
      if (stored.floor > 0) stored.excess += excess;
      else for (const { offset } of records.scan({}, excess)) records.set(offset, undefined);
    }
    if (stored.floor > 0 || !this.failure) this.#fill();
    return added;
  }

  protected load(): { loaded: number } {
    return { loaded: this.#loaded };
  }

  protected override discard(): void {
    const { size } = this.stored.records;
    this.#isAwaited ||= size > 0;
    for (const interest of this.interests) {
      const { keep, isHidden, seed } = interest.want;
      if (size > 0 && !isHidden && !seed && !this.#refills.has(interest))
        this.#refills.set(interest, Math.min(size, keep));
    }
    super.discard();
    this.#stopPaging();
    [this.#staged, this.#loaded, this.#isTrimmed] = [[], 0, false];
  }

  protected override stop(): void {
    super.stop();
    this.#stopPaging();
    this.#staged = [];
  }

  protected last(): number | undefined {
    const count = this.#most('count');
    // A copy that only catches up keeps its events if it can.
    return count === Infinity ? undefined : Math.min(count || Infinity, PAGE_RECORDS_MAX);
  }

  protected caughtUp({ hasOlder = this.stored.hasOlder }: MessageOf<FromServer, 'live'>): void {
    if (this.position !== undefined) this.stored.hasOlder = hasOlder || this.#isTrimmed;
    this.#loaded = 0;
    this.#isAwaited = false;
    this.#fill();
  }

  protected viewOf(interest: Interest<'events'>): ViewState {
    const { want } = interest;
    const { count } = want;
    const shown = this.#refills.get(interest) ?? 0;
    const sent = Math.max(count, want[this.#resent], shown);
    const { records, floor } = this.stored;
    const hasOlder = this.stored.hasOlder || floor > 0;
    const mayGrow =
      (hasOlder || this.#isAwaited) && (this.failure?.errorName ?? 'Unavailable') === 'Unavailable';
    const isRefilling = records.size < shown && mayGrow && this.stale.has(interest);
    if (!isRefilling && this.phase === 'live') this.#refills.delete(interest);
    return {
      count,
      isRefilling,
      isFilled: records.size >= count || (this.isKnown && !hasOlder),
      first: () => ({
        records: records.scan({ isReversed: true }, sent).reverse(),
        hasOlder: hasOlder || records.size > sent,
      }),
    };
  }

  /** Changes may have removed all records. */
  get #firstOffset(): number {
    return (this.stored.records.scan({}, 1)[0] ?? this.position!).offset;
  }

  get #missing(): number {
    return Math.max(this.#most('count'), ...this.#refills.values()) - this.stored.records.size;
  }

  #most(field: 'count' | 'keep'): number {
    return Math.max(0, ...Array.from(this.interests, ({ want }) => want[field]));
  }

  #change(change: CopiedRecord): void {
    const { records, floor, changes } = this.stored;
    const range = rangeOf(change);
    const lowest = range.after! + 1;
    // Older events that are on their way may lack this change.
    if (lowest < this.#firstOffset) this.#stopPaging();
    if (lowest < floor && changes.push(change) > CHANGES_MAX) this.context.cache.drop(this.key);
    const events = records.scan(range);
    if (events.length === 0) return;
    for (const event of events) records.set(event.offset, changedBy(event, change));
    this.#resent = 'keep';
    for (const interest of this.interests) {
      // A view that is up to date must not wait for older events before it shows a removal.
      if (!this.stale.has(interest)) this.#refills.delete(interest);
      this.stale.add(interest);
    }
  }

  #stopPaging(): void {
    this.#paging?.cancel();
    this.#paging = undefined;
  }

  /** Loads older events, first from the storage and then from the server, until every view has its `count`. */
  #fill(): void {
    const { stored } = this;
    const count = Math.min(PAGE_RECORDS_MAX, this.#missing);
    if (this.phase === 'reading' || this.#reading || count <= 0) return;
    if (stored.floor > 0)
      this.#reading = this.readOrDrop().then(() => {
        this.#reading = undefined;
        this.#fill();
        this.tell();
      });
    else if (this.phase === 'live' && stored.hasOlder) this.#paging ??= this.#page(count);
  }

  #page(count: number): OpenRequest {
    const { room, topic } = this.name;
    const before = this.#firstOffset;
    const pages: CopiedRecord[][] = [];
    const short = [...this.interests].filter(({ want }) => want.count > this.stored.records.size);
    const request = { type: 'older', room, topic, before, count } as const;
    return this.context.server.request(request, (answer, body) => {
      if (answer.type === 'records') return void pages.push(recordsOf(answer, body));
      if (answer.type === 'failed') {
        this.failure = failureOf(answer);
        this.retries(answer, () => this.#fill());
      } else if (answer.type === 'done') {
        this.failure = undefined;
        if (before === this.#firstOffset) this.#prepend(pages.flat(), answer.hasOlder);
      } else return;
      this.#paging = undefined;
      for (const interest of short) this.stale.add(interest);
      if (answer.type === 'done') this.#fill();
      if (this.#paging === undefined) this.tell();
    });
  }

  #prepend(page: readonly CopiedRecord[], hasOlder: boolean): void {
    const { stored } = this;
    for (const interest of this.interests)
      if (interest.want.count > stored.records.size) this.stale.add(interest);
    for (const record of page) stored.records.set(record.offset, record);
    stored.hasOlder = hasOlder && page.length > 0;
    this.#isTrimmed = false;
    this.save();
  }
}
