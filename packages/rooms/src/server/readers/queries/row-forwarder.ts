/**
 * One `follow` of a plain topic of rows (see `Query.isPlain`). While the page has all rows, each record goes to it as it is, so
 * this is all that the server keeps. It reads no row itself: whenever the page lacks something, a `LiveQuery` loads, catches up
 * or repairs, and is dropped when it has finished.
 */
import type { ActorKind } from '../../../app/rules.ts';
import type { JoinedRoom } from '../../../operator/user-report.ts';
import { wholeTable } from '../../../queries/selection.ts';
import { tableOfKey } from '../../../queries/tables.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import { hasNoRowBehind } from '../../../store/state/rooms.ts';
import type { FromPage, FromServer, MessageOf } from '../../../wire/messages.ts';
import { kindOfTopic } from '../../admission/actor-version.ts';
import { assert } from '../../invariants.ts';
import { asSent, changeIn } from '../../log/change-marks.ts';
import type { LogRecord } from '../../log/log-record.ts';
import type { RoomListener } from '../../log/record-router.ts';
import { shownToPage } from '../actor-records.ts';
import type { QueryUsage, Request, TableLender } from '../recipient.ts';
import type { ReadOwner, ReadParts } from '../room-read.ts';
import type { SavedRequest } from '../saved-request.ts';
import { mayLackTombstones } from './expired-tombstones.ts';
import { HiddenNotice } from './hidden-notice.ts';
import { LiveQuery } from './live-query.ts';
import { positionOf } from './made-records.ts';
import { mayKeepErasedRows } from './newer-rows.ts';
import { plainQueryOf } from './query-names.ts';

type Wishes = Pick<
  MessageOf<FromPage, 'follow'>,
  'changes' | 'differs' | 'references' | 'awayMs' | 'offer'
>;

export class RowForwarder implements Request, RoomListener, ReadOwner {
  readonly #parts: ReadParts;
  readonly #actorKind: ActorKind | undefined;
  readonly #wantsChanges: boolean | undefined;
  /** As in the page's `follow`. */
  readonly #references: boolean | undefined;
  /** As in the page's `follow`, until the page has caught up for the first time. */
  #differs: boolean | undefined;
  #awayMs: number | undefined;
  /** Set while the page lacks something, or may do so and the read rule has not answered. No record is forwarded then. */
  #query: LiveQuery | 'undecided' | undefined;
  /** The page has all rows of the room up to this offset. Undefined if it has none. */
  #after: number | undefined;
  /** Whether the page holds back records that were sent as partial. */
  #isPartial = false;
  /** What the page learns when they take effect. */
  #ownSequence: number | undefined;
  /** The last mark of an erasure that has come while the page was behind. It makes the page review its kept writes. */
  #missedErasure: LogRecord | undefined;
  /** These two leave out the work of the present query. */
  #rowsScanned = 0;
  #rowsReturned = 0;

  /** With 'live', the page has everything so far. */
  constructor(parts: ReadParts, after: number | 'live' | undefined, wishes: Wishes) {
    const { changes, differs, references, awayMs } = wishes;
    const { membership, partition } = parts;
    this.#parts = parts;
    this.#actorKind = kindOfTopic(membership.page.services.app, partition.client.topic);
    this.#wantsChanges = changes;
    this.#references = references;
    this.#differs = differs;
    this.#awayMs = awayMs;
    this.#after = after === 'live' ? partition.nextOffset - 1 : after;
    partition.router.add(membership.room, this);
    if (after === 'live') return;
    if (after !== undefined && membership.state === 'checking') this.#resumeWhenDecided();
    else if (!this.#resumeAtOnce()) this.#startQuery(wishes.offer);
  }

  save(): SavedRequest | undefined {
    if (this.#query || this.#isPartial) return undefined;
    const { id, partition } = this.#parts;
    const place = { id, topic: partition.client.topic, nextOffset: partition.nextOffset };
    const wishes = { changes: this.#wantsChanges, references: this.#references };
    return { ...place, type: 'follow', last: undefined, ...wishes };
  }

  describe(): JoinedRoom['subscriptions'][number] {
    return { topic: this.#parts.partition.client.topic, isLive: this.#query === undefined };
  }

  usage(): QueryUsage {
    const present = this.#query instanceof LiveQuery ? this.#query.usage() : undefined;
    return {
      ...this.describe(),
      selection: wholeTable(''),
      rowsScanned: this.#rowsScanned + (present?.rowsScanned ?? 0),
      rowsReturned: this.#rowsReturned + (present?.rowsReturned ?? 0),
      isViewed: false,
      isWasteful: false,
    };
  }

  end(): void {
    const { membership, partition, owner } = this.#parts;
    this.#dropQuery();
    membership.page.changes.notify();
    partition.router.remove(membership.room, this);
    owner.onEnd(this, this.#parts);
  }

  /** A query ends by itself only when it has failed, and has told the page so. */
  onEnd(query: Request): void {
    if (query !== this.#query) return;
    this.#query = undefined;
    this.end();
  }

  /** A forwarded record needs no reference, because windows send their changes only after the batch. */
  asTableLender(): TableLender | undefined {
    if (this.#references === undefined) return undefined;
    const { id, partition } = this.#parts;
    const hasPresentRow = (row: LogRecord): boolean =>
      this.#query instanceof LiveQuery
        ? this.#query.hasPresentRow(row)
        : this.#query === undefined && row.offset <= this.#after!;
    return { id, partition, table: '', hasPresentRow };
  }

  takeDigests(digests: readonly number[]): void {
    if (this.#query instanceof LiveQuery) this.#query.takeDigests(digests);
  }

  /** A query shows an actor as the user was at its start. */
  doubtView(): void {
    if (this.#query instanceof LiveQuery && this.#actorKind?.options.view) this.#startQuery();
  }

  onRecord(record: LogRecord): void {
    if (this.#query) return;
    if (tableOfKey(record.key)) return this.#onCall(record);
    const { id, membership, partition } = this.#parts;
    if (!membership.maySend) return this.#fallBehind();
    const kind = this.#actorKind;
    const show = kind && shownToPage(membership.page, kind, partition.client.topic);
    if (show instanceof Promise) {
      // The query waits for the user again.
      show.catch(() => {});
      return this.#fallBehind();
    }
    assert(record.offset > this.#after!, 'a page gets each record once, and in order');
    // Only bridges have rounds.
    const hasMore = record.group?.hasMore ?? (partition.router.rounds.hasSource && this.#isInRound);
    this.#isPartial = hasMore || this.#ownSequence !== undefined;
    membership.page.output.sendRecord(
      id,
      show ? show(record) : record,
      this.#isPartial || undefined,
    );
    this.#after = record.offset;
    this.#rowsReturned++;
    if (this.#isPartial && !hasMore) this.#complete();
  }

  onMark(mark: LogRecord): void {
    if (mark.mark === 'called' && !this.#query) return this.#onCall(mark);
    if (!this.#wantsChanges || changeIn(mark) === undefined) return;
    const { id, membership } = this.#parts;
    const isErasure = mark.mark === 'erased' && !this.#query;
    const wishes = { changes: this.#wantsChanges, references: this.#references };
    if (isErasure && mayKeepErasedRows(this.#parts, wishes)) return this.#startQuery();
    if (isErasure && membership.maySend)
      membership.page.output.send({ type: 'records', id, isPartial: true, erasedAt: mark.offset });
    this.onRecord(asSent(mark));
    if (this.#query) this.#missedErasure = mark;
  }

  onDeleted(): void {
    if (!this.#query) this.#startQuery();
  }

  onRoundAbandoned(): void {
    if (!this.#query) this.#completeIfAllowed();
  }

  get #isInRound(): boolean {
    return this.#parts.partition.router.rounds.isOpen(this.#parts.membership.room);
  }

  /** A call that has changed nothing, or only a table that the app lacks, has no record that would end its prediction. */
  #onCall({ writer, sequence, group }: LogRecord): void {
    if (writer === this.#parts.membership.page.output.writer) {
      this.#isPartial = true;
      this.#ownSequence = sequence;
    }
    if (!group?.hasMore && !this.#isInRound) this.#completeIfAllowed();
  }

  #completeIfAllowed(): void {
    if (!this.#isPartial) return;
    if (this.#parts.membership.maySend) this.#complete();
    else this.#fallBehind();
  }

  /** Lets the partial records take effect. */
  #complete(): void {
    const { id, membership } = this.#parts;
    membership.page.output.send({ type: 'records', id, ownSequence: this.#ownSequence });
    this.#isPartial = false;
    this.#ownSequence = undefined;
  }

  #resumeWhenDecided(): void {
    const { membership } = this.#parts;
    const resume = (): void => {
      if (this.#query !== 'undecided') return;
      this.#query = undefined;
      if (!this.#resumeAtOnce()) this.#startQuery();
    };
    this.#query = 'undecided';
    // It rejects only when the connection closes.
    membership.page.changes
      .until(() => this.#query !== 'undecided' || membership.state !== 'checking')
      .then(resume, () => {});
  }

  /** Most pages that return have missed nothing, which the room's entry in the store tells. */
  #resumeAtOnce(): boolean {
    const { id, membership, partition } = this.#parts;
    const { room, page } = membership;
    const after = this.#after;
    if (after === undefined || after >= partition.nextOffset) return false;
    if (this.#differs || !membership.maySend || this.#isInRound) return false;
    if (page.services.others?.fence.isOpen(partition) === false) return false;
    if (mayLackTombstones(partition, room, after, this.#awayMs)) return false;
    const live = partition.peek(({ rooms, rows, writes }: RoomStore): FromServer | undefined => {
      const entry = rooms.get(room);
      const { digest, deletedAt, changedAt, erasedAt } = entry;
      if (Math.max(deletedAt, changedAt) > after || !hasNoRowBehind(entry, after)) return undefined;
      if (rows.hasTableRows(room)) return undefined;
      const isMutated = page.services.app.mutatedTopics?.has(partition.client.topic);
      return {
        type: 'live',
        id,
        digest,
        compares: this.#differs === undefined || this.#wantsChanges === false ? undefined : true,
        deletedAt: deletedAt < 0 ? undefined : deletedAt,
        erasedAt: erasedAt < 0 ? undefined : erasedAt,
        ownSequence: isMutated ? writes.last(room, page.output.writer!) : undefined,
      };
    });
    if (live === undefined) return false;
    page.output.send(live);
    this.#after = partition.nextOffset - 1;
    this.#awayMs = undefined;
    return true;
  }

  #fallBehind(): void {
    const { output, services } = this.#parts.membership.page;
    if (output.isBlocked) services.counters.subscriptionsFallenBehind++;
    this.#startQuery();
  }

  #startQuery(offer?: string): void {
    const { membership, partition } = this.#parts;
    const offset = this.#after;
    this.#dropQuery();
    this.#query = new LiveQuery(
      { ...this.#parts, owner: this },
      plainQueryOf(partition.client.topic),
      {
        // The time counts only under a view.
        after: offset === undefined ? undefined : { offset, timestampMs: 0 },
        changes: this.#wantsChanges,
        differs: this.#differs,
        references: this.#references,
        awayMs: this.#awayMs,
        offer,
        onCaughtUp: () => this.#forwardFromNow(),
      },
      // Nothing is hidden here. The page's own notice would stay in memory with the idle page.
      new HiddenNotice(membership.page),
    );
  }

  #forwardFromNow(): void {
    const { id, membership, partition } = this.#parts;
    const erasure = this.#missedErasure;
    this.#dropQuery();
    // With its own offset it would take the page's position back.
    if (erasure) membership.page.output.sendRecord(id, asSent(erasure).with(positionOf(partition)));
    this.#missedErasure = undefined;
    this.#after = partition.nextOffset - 1;
    this.#differs &&= false;
    this.#awayMs = undefined;
    this.#isPartial = false;
    this.#ownSequence = undefined;
  }

  #dropQuery(): void {
    const query = this.#query;
    const { rowsScanned, rowsReturned } = this.usage();
    this.#rowsScanned = Math.ceil(rowsScanned);
    this.#rowsReturned = rowsReturned;
    this.#query = undefined;
    if (query instanceof LiveQuery) query.end();
  }
}
