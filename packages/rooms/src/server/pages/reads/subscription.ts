/**
 * Sends a page the records of one topic in one room. A subscription is *live* while it passes records on as they
 * arrive. If the page is slow or its right is in doubt, it only keeps its position, and catches up from the log later.
 */
import type { JoinedRoom } from '../../../operator/user-report.ts';
import type { Position } from '../../../records/room-record.ts';
import { PAGE_RECORDS_MAX, type FromServer, type MessageOf } from '../../../wire/messages.ts';
import { assert } from '../../invariants.ts';
import type { LogRecord } from '../../log/log-record.ts';
import type { RoomListener } from '../../log/record-router.ts';
import type { SavedRequest } from '../saved-page.ts';
import { RoomRead, type Attempt, type ReadParts } from './room-read.ts';

/** What may arrive during the last step of catching up. With more there is another step. */
const HELD_MAX = 256;
const HELD_BYTES_MAX = 256 * 1024;

type ResetCause = MessageOf<FromServer, 'reset'>['cause'];

export class Subscription extends RoomRead implements RoomListener {
  readonly #last: number | undefined;
  #isLive = false;
  /** The page has all records of the room up to this offset. */
  #after = -1;
  #held: { readonly records: LogRecord[]; bytes: number } | undefined;

  /** With 'live', the page has everything so far. */
  constructor(parts: ReadParts, after: Position | 'live' | undefined, last: number | undefined) {
    super(parts);
    this.#last = last;
    parts.partition.router.add(parts.membership.room, this);
    if (after === 'live') [this.#isLive, this.#after] = [true, parts.partition.nextOffset - 1];
    else this.begin((attempt) => this.#start(attempt, after, undefined));
  }

  override save(): SavedRequest | undefined {
    return this.#isLive ? { ...this.place, type: 'follow', last: this.#last } : undefined;
  }

  describe(): JoinedRoom['subscriptions'][number] {
    return { topic: this.parts.partition.client.topic, isLive: this.#isLive };
  }

  override end(): void {
    this.parts.partition.router.remove(this.parts.membership.room, this);
    super.end();
  }

  onRecord(record: LogRecord): void {
    const { id, membership } = this.parts;
    if (this.#isLive && membership.maySend) {
      assert(record.offset > this.#after, 'a page gets each record once, and in order');
      membership.page.output.sendRecord(id, record);
      this.#after = record.offset;
    } else if (this.#isLive) this.#fallBehind();
    else if (this.#held !== undefined) {
      this.#held.bytes += record.encoded.length;
      const isTooMuch =
        this.#held.records.push(record) > HELD_MAX || this.#held.bytes > HELD_BYTES_MAX;
      if (isTooMuch || !membership.maySend) this.#held = undefined;
    }
  }

  /** A call that has changed nothing has no record that would end its prediction. */
  onMark({ mark, writer, sequence }: LogRecord): void {
    const { id, membership } = this.parts;
    const { output } = membership.page;
    if (mark !== 'called' || writer !== output.writer) return;
    if (!this.#isLive) this.#held = undefined;
    else if (membership.maySend) output.send({ type: 'records', id, ownSequence: sequence });
    else this.#fallBehind();
  }

  onDeleted(): void {
    [this.#isLive, this.#held] = [false, undefined];
    this.begin((attempt) => this.#start(attempt, undefined, 'deleted'));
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
    if (cause !== undefined)
      await attempt.whenAllowed(() => page.output.send({ type: 'reset', id, cause }));
    const isResumed = after !== undefined && cause === undefined;
    const last = this.#last;
    this.#after = isResumed ? after.offset : -1;
    if (partition.hasRows || last === undefined || (isResumed && last === 0))
      return this.#catchUp(attempt, {});
    const [end, offsets] = await attempt.lookUp(() => {
      const range = { after: this.#after, before: partition.nextOffset };
      return Promise.all([
        range.before,
        partition.ask((index) => index.events(room, range, last + 1, 'newest')),
      ]);
    });
    const hasOlder = offsets.length > last;
    if (isResumed && hasOlder)
      await attempt.whenAllowed(() => page.output.send({ type: 'reset', id, cause: 'behind' }));
    await attempt.sendAll(hasOlder ? offsets.slice(1) : offsets);
    this.#after = end - 1;
    await this.#catchUp(attempt, isResumed && !hasOlder ? {} : { hasOlder });
  }

  async #whyUnusable({ offset, timestampMs }: Position): Promise<ResetCause | undefined> {
    const { membership, partition } = this.parts;
    if (!(await partition.reach(offset))) return 'changed';
    const [deletedAt, isThere] = await partition.ask((index) =>
      Promise.all([
        index.deletedAt(membership.room),
        partition.hasRows || index.hasEvent(membership.room, offset, timestampMs),
      ]),
    );
    return deletedAt > offset ? 'deleted' : isThere ? undefined : 'changed';
  }

  /** With `live`, the page is told when it has caught up. */
  async #catchUp(
    attempt: Attempt,
    live: { readonly hasOlder?: boolean } | undefined,
  ): Promise<void> {
    const { id, membership } = this.parts;
    const { output } = membership.page;
    for (let isDone = false; !isDone;) {
      const { offsets, reached, isAll, ofRows, ownSequence } = await attempt.lookUp(() =>
        this.#missed(),
      );
      // Only the latest record of each row is sent, so any part of them may have half a mutation.
      await attempt.sendAll(offsets, ownSequence === undefined ? undefined : true);
      this.#after = reached;
      if (!isAll) continue;
      await attempt.whenAllowed(() => {
        if (live !== undefined) output.send({ type: 'live', id, ...live, ...ofRows, ownSequence });
        else if (ownSequence !== undefined) output.send({ type: 'records', id, ownSequence });
        live = undefined;
        if (this.#held === undefined) return;
        output.sendRecords(id, this.#held.records);
        this.#after = this.#held.records.at(-1)?.offset ?? reached;
        [isDone, this.#isLive, this.#held] = [true, true, undefined];
      });
    }
  }

  /** Looks up what the page lacks at this moment. What arrives from now on is held. */
  async #missed(): Promise<{
    offsets: ArrayLike<number>;
    reached: number;
    isAll: boolean;
    ofRows?: { digest: number; deletedAt?: number };
    /** Set if the topic has mutations. */
    ownSequence?: number | undefined;
  }> {
    const { membership, partition } = this.parts;
    const range = { after: this.#after, before: partition.nextOffset };
    this.#held = { records: [], bytes: 0 };
    if (partition.hasRows) {
      const { room, page } = membership;
      const isMutated = page.services.app.mutatedTopics?.has(partition.client.topic);
      const [{ offsets, digest }, deletedAt, ownSequence] = await partition.ask((index) =>
        Promise.all([
          index.rows(room, range.after),
          index.deletedAt(room),
          isMutated ? index.lastWrite(room, page.output.writer!) : undefined,
        ]),
      );
      const ofRows = deletedAt < 0 ? { digest } : { digest, deletedAt };
      return { offsets, ofRows, ownSequence, reached: range.before - 1, isAll: true };
    }
    const offsets = await partition.ask((index) =>
      index.events(membership.room, range, PAGE_RECORDS_MAX, 'oldest'),
    );
    const isAll = offsets.length < PAGE_RECORDS_MAX;
    return { offsets, reached: isAll ? range.before - 1 : offsets.at(-1)!, isAll };
  }
}
