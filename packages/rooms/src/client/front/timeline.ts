import { ClientClosed, ConnectionLost } from '@odradek/client/client-errors';
import { targetOf } from '../../records/changes.ts';
import type { Timeline, TimelineSnapshot } from '../api.ts';
import type { CopyUpdate, Want } from '../link.ts';
import type { CopiedRecord, StoredWrite } from '../storage/format.ts';
import type { Writes } from '../store/record-store.ts';
import { EventView } from './event-view.ts';
import type { RoomContext } from './lazy-store.ts';
import { contentOf, eventIdOf, isNewer } from './messages.ts';
import type { AnyTopic } from './messages.ts';
import { strippedWrites } from './stripped-writes.ts';
import { Waiting } from './waiting.ts';

/** After `loadOlder`, so many events may follow before the oldest are pushed out. */
const GROWTH = 1_000;

export function checkCount(name: string, count: number): void {
  if (count !== Infinity && !(Number.isInteger(count) && count >= 1))
    throw new RangeError(`\`${name}\` is ${count}: use a whole number from 1, or Infinity`);
}

const isChange = (write: StoredWrite): boolean => targetOf(contentOf(write)) !== undefined;

export class TimelineStore<V> extends EventView<V, TimelineSnapshot<V>> implements Timeline<V> {
  readonly #last: number;
  readonly #keepMin: number;
  readonly #loads = new Waiting();
  #count: number;
  /** Of the confirmed events, oldest first. */
  #ids: string[] = [];
  #hasOlder = false;
  #answer: Pick<CopyUpdate, 'count' | 'fill'> | undefined;
  #showsOlder = false;
  /** Whether it leaves out events of a later version. */
  #lacksNewer = false;
  /** The connection on which it was last live. A session of an earlier release names none, so each of its changes counts as a new one. */
  #liveAt = 0;
  /** The last write that was accepted when it learned of that. */
  #judgedSequence = 0;

  constructor(room: RoomContext, topic: AnyTopic, last: number, keep: number) {
    super(room, topic);
    this.#keepMin = keep;
    this.#count = this.#last = last;
  }

  readonly loadOlder = async (count = 50): Promise<void> => {
    checkCount('count', count);
    const release = this.hold();
    try {
      await this.#answered(0);
      const before = this.#ids.length;
      if (!this.#hasOlder && this.#answer!.fill === 'filled') return await this.rendered();
      this.#count = Math.max(this.#count, before + count);
      this.#answer = undefined;
      this.wanted!.refresh();
      const fill = await this.#answered(before + count);
      if (fill === 'unreachable' && this.#ids.length <= before)
        throw (
          this.loading.error ??
          new ConnectionLost('older messages are only on the server, which cannot be reached')
        );
      await this.rendered();
    } finally {
      release();
    }
  };

  isNewer(record: CopiedRecord): boolean {
    return isNewer(this.topic, record);
  }

  protected compose(): TimelineSnapshot<V> {
    const messages = this.content((table) => table.messages.scan());
    const lacking = this.#lacksNewer && { completeAtMs: undefined };
    return { hasOlder: this.#showsOlder, messages, ...this.shown.loading, ...lacking };
  }

  protected want(): Want<'events'> {
    return this.wantOf(Math.max(this.#count, this.#ids.length), this.#keep);
  }

  /** An accepted edit or removal that the outbox has let go stays until the copy has it, because its event would go back. */
  protected override writesToShow(): Writes['lane'] {
    const writes = super.writesToShow();
    const { mirror } = this.room;
    // A timeline that opens later learns of the change from the others.
    for (const view of mirror.lanes.watchersOf(this.lane))
      if (view instanceof TimelineStore)
        for (const [{ write }, offset] of strippedWrites(view.store, mirror))
          if (!this.#isJudged(write) && isChange(write))
            writes.set(write.sequence, { ...write, outcome: { state: 'sent', offset } });
    return writes;
  }

  /** The next timeline can only predict the changes that the outbox still has. For the others, it has to wait for a later copy. */
  protected override deactivate(): void {
    const { mirror, shownOffsets } = this.room;
    const raise = (seenOffset: number): void => {
      const seen = shownOffsets.eventsOf(this.lane);
      if (seen && seenOffset > seen.seenOffset)
        shownOffsets.setEvents(this.lane, { ...seen, seenOffset, seenLiveAt: undefined });
    };
    for (const [{ write }, offset] of strippedWrites(this.store, mirror))
      if (isChange(write)) raise(offset);
    for (const { write } of this.store.layers.scan())
      if (isChange(write)) mirror.whenForgotten(write, raise);
    super.deactivate();
  }

  protected apply({ change, count, fill, isReady, failure }: CopyUpdate): void {
    if (change !== undefined) {
      const isLive = isReady && !failure && this.room.status().connection === 'online';
      if (isLive && change.liveAt !== this.#liveAt) {
        this.#liveAt = change.liveAt ?? 0;
        for (const { outcome, sequence } of this.writesToShow().scan())
          if (outcome) this.#judgedSequence = sequence;
      }
      if (change.isFirst) [this.#ids, this.#hasOlder] = [[], change.hasOlder];
      for (const record of change.records) {
        const id = eventIdOf(change.writer, record);
        this.#ids.push(id);
        this.store.confirm(id, record);
      }
      const excess = this.#ids.splice(0, Math.max(0, this.#ids.length - this.#keep));
      for (const id of excess) this.store.confirm(id, undefined);
      this.#hasOlder ||= excess.length > 0;
    }
    this.#answer = { count, fill };
    this.#loads.check();
  }

  protected prepare(): () => boolean {
    const hasOlder = this.#hasOlder;
    return () => {
      const lacksNewer = this.store.newer.size > 0;
      const hasChanged = hasOlder !== this.#showsOlder || lacksNewer !== this.#lacksNewer;
      this.#lacksNewer = lacksNewer;
      this.#showsOlder = hasOlder;
      return hasChanged;
    };
  }

  protected clear(): void {
    [this.#ids, this.#hasOlder, this.#showsOlder] = [[], false, false];
    [this.#count, this.#answer] = [this.#last, undefined];
    this.#lacksNewer = false;
    this.#loads.check();
  }

  /** Whether the write was accepted before the copy became live. If the copy lacks such a write, a restore has lost it. */
  #isJudged({ sequence, acceptedOn }: StoredWrite): boolean {
    return acceptedOn ? acceptedOn < this.#liveAt : sequence <= this.#judgedSequence;
  }

  get #keep(): number {
    return Math.max(this.#keepMin, this.#count + (this.#count > this.#last ? GROWTH : 0));
  }

  #answered(count: number): Promise<CopyUpdate['fill']> {
    return this.#loads.until(() => {
      if (this.wanted === undefined) throw new ClientClosed('the room was left');
      const answer = this.#answer;
      if (answer === undefined || answer.count < count) return undefined;
      return answer.fill === 'loading' ? undefined : answer.fill;
    });
  }
}
