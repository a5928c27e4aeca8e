import { ALL_OF_AUTHOR, editedBy, targetOf } from '../../records/changes.ts';
import { PAGE_RECORDS_MAX } from '../../wire/messages.ts';
import type { FromServer, MessageOf } from '../../wire/messages.ts';
import type { CopiedRecord } from '../storage/format.ts';
import { Copy } from './copy.ts';
import { failureOf, recordsOf } from './part.ts';
import type { Interest } from './part.ts';
import type { OpenRequest } from './server-link.ts';
import type { Edit } from './cache.ts';

/** The latest events of a room, without a gap. New ones push out old ones that no view wants. */
export class EventCopy extends Copy<'events'> {
  records: CopiedRecord[] = [];
  #paging: OpenRequest | undefined;
  #isTrimmed = false;
  #isFirstLoad = true;
  /** After a change, views get all that they may have shown again, which can be more than they have asked for. */
  #resent: 'count' | 'keep' = 'count';

  override wanted(interest: Interest<'events'>): void {
    if (this.liveAtMs !== undefined) this.failure = undefined;
    this.#resent = 'count';
    super.wanted(interest);
    this.#fill();
  }

  protected all(): Edit[] {
    return this.records.map((record) => [record.offset, record]);
  }

  protected add(records: readonly CopiedRecord[]): Edit[] {
    // Pages that were loaded once stay in the copy, so it never shrinks.
    const kept = this.#isFirstLoad ? Infinity : Math.max(this.records.length, this.#most('keep'));
    this.#isFirstLoad = false;
    const edits: Edit[] = [];
    const put = (record: CopiedRecord): CopiedRecord => {
      this.count(record, 1);
      edits.push([record.offset, record]);
      return record;
    };
    for (const record of records) {
      const target = targetOf(record);
      if (target === undefined) {
        this.records.push(put(record));
        continue;
      }
      const offset = Number.parseInt(target);
      // Older events that are on their way may lack this change.
      if (!(offset >= this.#firstOffset)) this.#stopPaging();
      this.records = this.records.flatMap((it) => {
        if (target === ALL_OF_AUTHOR ? it.author !== record.author : it.offset !== offset)
          return it;
        this.count(it, -1);
        if (record.value !== null) return put(editedBy(it, record));
        edits.push([it.offset, undefined]);
        return [];
      });
    }
    if (records.some(targetOf)) {
      this.#resent = 'keep';
      for (const interest of this.interests) this.stale.add(interest);
      this.#fill();
    }
    for (const record of this.records.splice(0, Math.max(0, this.records.length - kept))) {
      this.hasOlder = this.#isTrimmed = true;
      this.count(record, -1);
      edits.push([record.offset, undefined]);
    }
    return edits;
  }

  protected clear(): void {
    this.#stopPaging();
    this.records = [];
    this.#isTrimmed = this.#isFirstLoad = false;
  }

  protected override stop(): void {
    super.stop();
    this.#stopPaging();
  }

  protected last(): number | undefined {
    const count = this.#most('count');
    return count === Infinity ? undefined : Math.min(count, PAGE_RECORDS_MAX);
  }

  protected caughtUp({ hasOlder = this.hasOlder }: MessageOf<FromServer, 'live'>): boolean {
    if (this.position !== undefined && (hasOlder || this.#isTrimmed) !== this.hasOlder) {
      this.hasOlder = !this.hasOlder;
      this.save([]);
    }
    this.#fill();
    return true;
  }

  protected viewOf({ want }: Interest<'events'>) {
    const { count } = want;
    const sent = Math.max(count, want[this.#resent]);
    const { records, hasOlder } = this;
    const isKnown = this.position !== undefined || this.liveAtMs !== undefined;
    return {
      count,
      isFilled: records.length >= count || (isKnown && !hasOlder),
      first: () => ({
        records: records.slice(-sent),
        hasOlder: hasOlder || records.length > sent,
      }),
    };
  }

  /** Changes may have removed all records. */
  get #firstOffset(): number {
    return (this.records[0] ?? this.position!).offset;
  }

  #most(field: 'count' | 'keep'): number {
    return Math.max(1, ...Array.from(this.interests, ({ want }) => want[field]));
  }

  #stopPaging(): void {
    this.#paging?.cancel();
    this.#paging = undefined;
  }

  /** Loads older pages until every view has its `count`. */
  #fill(): void {
    const count = Math.min(PAGE_RECORDS_MAX, this.#most('count') - this.records.length);
    if (this.liveAtMs === undefined || this.#paging || !this.hasOlder || count <= 0) return;
    const { room, topic } = this.name;
    const before = this.#firstOffset;
    const pages: CopiedRecord[][] = [];
    const short = [...this.interests].filter(({ want }) => want.count > this.records.length);
    const request = { type: 'older', room, topic, before, count } as const;
    this.#paging = this.context.server.request(request, (answer, body) => {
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
    for (const interest of this.interests)
      if (interest.want.count > this.records.length) this.stale.add(interest);
    this.records = [...page, ...this.records];
    this.hasOlder = hasOlder && page.length > 0;
    this.#isTrimmed = false;
    for (const record of page) this.count(record, 1);
    this.save(page.map((record) => [record.offset, record]));
  }
}
