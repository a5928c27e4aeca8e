import { comparisonsIn, type Selection } from '../../../queries/selection.ts';
import { keyInTable, splitName, storedKeyOf } from '../../../queries/tables.ts';
import { nameOf } from '../../../queries/virtual-topic.ts';
import type { Loading, Room, RoomMessage } from '../../api.ts';
import { RoomError } from '../../errors.ts';
import type { Seed } from '../../link.ts';
import type { CopiedRecord } from '../../storage/format.ts';
import { LazyStore } from '../lazy-store.ts';
import { NOT_READY } from '../loading.ts';
import { decodeOrSkip, type AnyTopic } from '../messages.ts';
import { covers, type Known } from './coverage.ts';
import { heldRowsOf, type HeldRows, type Reader } from './held-rows.ts';
import { earlierNameOf } from './stored-answers.ts';

/** Shows a part of the rows that a tab has. */
export abstract class SelectionStore<V, Snapshot extends Loading>
  extends LazyStore<Snapshot>
  implements Reader
{
  /** Preloaded rows, which the session need not fetch. */
  seed: Seed | undefined;
  readonly held: HeldRows;
  protected readonly table: AnyTopic;
  protected readonly selection: Selection;
  protected shown: Snapshot;
  /** The answer from which `shown` has come. Null if that is out of date. */
  protected composedFor: Known | undefined | null = null;
  readonly #empty: Snapshot;
  readonly #messages = new WeakMap<CopiedRecord, unknown>();
  /** Of the answers that it follows. The smaller windows stay, because a reload begins with them. */
  readonly #releases: (() => void)[] = [];
  #releaseRows: (() => void) | undefined;
  /** Of the same answers, the largest first. */
  #names: string[] = [];
  readonly #status: Room;
  /** Without fields it is the name of the table. */
  readonly #indexName: string;

  constructor(
    room: Room,
    table: AnyTopic,
    selection: Selection,
    empty: Omit<Snapshot, keyof Loading>,
  ) {
    const held = heldRowsOf(room, table);
    super(held.room);
    this.#status = room;
    this.#indexName = [table.name, ...selection.fields].join();
    this.held = held;
    this.table = table;
    this.selection = selection;
    this.shown = this.#empty = { ...NOT_READY, ...empty } as Snapshot;
  }

  /** `own` is undefined until the device has the answer. The result is undefined while a schema is at work. */
  protected abstract compose(own: Known | undefined): Omit<Snapshot, keyof Loading> | undefined;

  readonly isPending = (key: string): boolean =>
    this.held.isPending(storedKeyOf(this.selection.table, key));

  refresh(): (() => void) | undefined {
    const { known, answers, storedAnswers } = this.held;
    const before = this.shown;
    const own = known.get(this.#names[0]!);
    const { isReady, error, completeAtMs, progress } = own?.loading ?? NOT_READY;
    if (error instanceof RoomError && error.errorName === 'PageOutdated')
      this.room.outdated(error.reason, this.#indexName);
    else if (answers.all.get(this.#names[0]!)?.rank === Infinity) this.room.served(this.#indexName);
    const isAnswered = completeAtMs !== undefined;
    const dependsOnOthers = isReady && !(isAnswered && before.isReady);
    if (!this.isTouched() && !dependsOnOthers && own === this.composedFor) return undefined;
    const content = this.compose(isAnswered ? own : this.#earlierAnswer());
    this.composedFor = content ? own : null;
    if (!content) return undefined;
    const { latest, wasLive } = answers.all.get(this.#names[0]!)!;
    // Other stored answers may be later than its own.
    if (own && (isAnswered ? isReady && !wasLive && own.selection.limit : latest))
      storedAnswers.borrowFor(own.selection);
    const next = {
      isReady: before.isReady || (isReady && (wasLive || !storedAnswers.isSearching)),
      error,
      progress,
      completeAtMs: this.largestAnswer()?.loading.completeAtMs,
      ...content,
    } as Snapshot;
    for (const field in next) if (next[field] !== before[field]) this.shown = next;
    return this.shown === before ? undefined : () => this.changed();
  }

  /** Whether its rows may have changed since the last `refresh`. */
  protected isTouched(): boolean {
    return true;
  }

  protected snapshot(): Snapshot {
    this.held.refreshReaders();
    return this.shown;
  }

  /** Of those that the device has. */
  protected largestAnswer(): Known | undefined {
    const known = this.#names.map((name) => this.held.known.get(name));
    return known.find((it) => it?.loading.completeAtMs !== undefined) ?? this.#earlierAnswer();
  }

  /** Offline, what an earlier release has stored for this query. If that may have other rows, it counts as late. */
  #earlierAnswer(): Known | undefined {
    const { selection, table } = this;
    if (selection.indexing === undefined) return undefined;
    const earlier = this.held.known.get(earlierNameOf(splitName(table.name)[0], selection));
    if (earlier?.loading.completeAtMs === undefined) return undefined;
    const needsAllFields = comparisonsIn(selection).some(
      (it) => it.field === selection.fields.at(-1),
    );
    const isSame = selection.indexing === 'stored' && needsAllFields;
    return { ...earlier, selection, isLate: !isSame || !!earlier.isLate };
  }

  protected activate(): void {
    this.#releaseRows = this.held.hold();
    this.held.readers.add(this);
    this.follow(this.selection);
  }

  protected deactivate(): void {
    this.held.readers.delete(this);
    for (const release of this.#releases.splice(0)) release();
    this.#releaseRows!();
    [this.shown, this.composedFor, this.#names] = [this.#empty, null, []];
    if (this.#status.getSnapshot().state === 'left') this.held.end();
  }

  /** Whether other answers have all rows up to an index key. While the server can answer, that is not worth finding out. */
  protected isCovered(last?: string): boolean {
    return (
      this.room.status().connection === 'offline' &&
      covers(this.held.known.values(), this.selection, last)
    );
  }

  protected follow(selection: Selection): void {
    this.#names.unshift(nameOf(splitName(this.table.name)[0], selection));
    this.#releases.unshift(this.held.answers.use(selection, this.seed));
    this.seed = undefined;
  }

  /** A row that does not fit has no message. Undefined while a schema is at work, and then there is another `refresh`. */
  protected messagesOf(
    rows: readonly (CopiedRecord | undefined)[],
  ): (RoomMessage<V> | undefined)[] | undefined {
    const known = this.#messages;
    const messages = rows.map((row) => {
      if (row && !known.has(row)) {
        const message = decodeOrSkip(this.room, this.table, keyInTable(row.key!), row);
        known.set(row, message);
        if (message instanceof Promise)
          void message.then((it) => {
            known.set(row, it);
            this.held.invalidate();
          });
      }
      return known.get(row!) as RoomMessage<V> | undefined;
    });
    return messages.some((it) => it instanceof Promise) ? undefined : messages;
  }
}
