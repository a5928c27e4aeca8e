import type { RoomRecord } from '../../records/room-record.ts';
import type { Loading, RoomMessage } from '../api.ts';
import { RoomError } from '../errors.ts';
import type { CopyChange, CopyUpdate, Seed, Want } from '../link.ts';
import type { StoredWrite } from '../storage/format.ts';
import { LazyStore } from './lazy-store.ts';
import type { RoomContext } from './lazy-store.ts';
import { contentOf, decodeMessage, skip } from './messages.ts';
import type { AnyTopic } from './messages.ts';
import type { LaneWatcher } from './outbox-mirror.ts';
import type { Wanted } from './wants.ts';

export const NOT_READY: Loading = { isReady: false, error: undefined };
const NO_MARKS = { lastOffset: -1, writer: '', ownSequence: 0 };

/**
 * A copy of the session with the outbox's writes on top. Updates change the raw records at once. A render takes the
 * records and writes of one moment, decodes them, which a schema may take time for, and then shows them all together.
 */
export abstract class View<V, Snapshot> extends LazyStore<Snapshot> implements LaneWatcher {
  wanted: Wanted | undefined;
  /** Set while the view has only preloaded records. */
  seed: Seed | undefined;
  protected readonly topic: AnyTopic;
  protected marks: Pick<CopyChange, keyof typeof NO_MARKS> = NO_MARKS;
  protected loading = NOT_READY;
  #unwatch: (() => void) | undefined;
  #current: Promise<void> = Promise.resolve();
  #isQueued = false;

  constructor(room: RoomContext, topic: AnyTopic) {
    super(room);
    this.topic = topic;
  }

  protected abstract want(): Want<'events' | 'rows'>;
  protected abstract apply(update: CopyUpdate): void;
  /** Reads the raw state before its first `await`. The function that it returns shows the result. */
  protected abstract render(): Promise<() => void>;
  protected abstract clear(): void;

  invalidate(): void {
    if (this.#isQueued) return;
    this.#isQueued = true;
    this.#current = this.#current
      .then(async () => {
        this.#isQueued = false;
        const { wanted } = this;
        const show = wanted && (await this.render());
        if (wanted === this.wanted) show?.();
      })
      .catch(this.room.report);
  }

  rendered(): Promise<void> {
    return this.#current;
  }

  protected activate(): void {
    const { wants, mirror, name } = this.room;
    this.wanted = wants.add<'events' | 'rows'>({
      want: () => ({ ...this.want(), seed: this.seed }),
      onUpdate: (update) => this.update(update),
    });
    this.#unwatch = mirror.watch({ room: name, topic: this.topic.name }, this);
    this.invalidate();
  }

  protected deactivate(): void {
    this.wanted?.release();
    this.#unwatch?.();
    [this.wanted, this.marks, this.loading] = [undefined, NO_MARKS, NOT_READY];
    this.clear();
  }

  /** The writes whose records the copy does not have yet, in their order. */
  protected unconfirmed(): StoredWrite[] {
    const { mirror, name } = this.room;
    const { lastOffset, writer, ownSequence } = this.marks;
    return mirror
      .lane({ room: name, topic: this.topic.name })
      .filter(({ sequence }) => writer !== mirror.writer || sequence > ownSequence)
      .filter(({ outcome }) => outcome?.state !== 'sent' || outcome.offset > lastOffset);
  }

  protected pendingRecord(write: StoredWrite): RoomRecord {
    const author = this.room.user()?.id ?? null;
    return { ...contentOf(write), offset: -1, timestampMs: write.timestampMs, author };
  }

  /** Null if the record does not fit the topic. */
  protected decode(id: string, record: RoomRecord): Promise<RoomMessage<V> | null> {
    return decodeMessage<V>(this.topic, id, record).catch((error: unknown) => {
      skip(this.room, this.topic, record, error);
      return null;
    });
  }

  update(update: CopyUpdate): void {
    const { change, failure } = update;
    const isReady = this.loading.isReady || update.isReady;
    const before = this.loading.error as RoomError | undefined;
    const isSame = before?.errorName === failure?.errorName && before?.reason === failure?.reason;
    const error = isSame ? before : failure && new RoomError(failure, this.room.name);
    if (isReady !== this.loading.isReady || !isSame) this.loading = { isReady, error };
    this.apply(update);
    if (change !== undefined) {
      const { lastOffset, writer, ownSequence } = change;
      this.marks = { lastOffset, writer, ownSequence };
      this.seed = undefined;
    }
    this.invalidate();
  }
}
