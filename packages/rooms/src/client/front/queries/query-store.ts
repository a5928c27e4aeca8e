import { QUERY_ROWS_MAX, isWithin, type Selection } from '../../../queries/selection.ts';
import { chainIn } from '../../../queries/virtual-topic.ts';
import type { Loading } from '../../api.ts';
import type { Query, QuerySnapshot } from './api.ts';
import { covers, rangesUpTo, type Known } from './coverage.ts';
import { SelectionStore } from './selection-store.ts';

/** A window grows by at least this factor, so that a long scroll names each row only a few times. */
const GROWTH = 1.25;

export class QueryStore<V> extends SelectionStore<V, QuerySnapshot<V>> implements Query<V> {
  /** Its first window. It differs from `selection` only if it has a sieve (relations/sieved-store.ts). */
  protected readonly window: Selection = chainIn(this.selection)?.[0] ?? this.selection;
  /** The rows that it shows, and those that it follows. */
  protected limit = this.window.limit;
  #followed = this.limit;
  /** The index key of the last row that it shows. */
  #shownUpTo: string | undefined;
  /** The same, if its window is full. */
  protected reached: string | undefined;
  /** The offset of the latest row that it has shown. */
  #since = -1;
  /** Set while the server's schema gives other values than this page's. */
  #byStoredValues: { readonly limit: number; readonly release: () => void } | undefined;

  /** A larger window is another answer, for which the server only names the rows that the page has. It also takes a click's event. */
  readonly loadMore = (count?: number): void => {
    const more = count! > 0 ? Math.ceil(count!) : this.window.limit;
    this.limit = this.capped(this.limit + more, true);
    // React subscribes a moment after it has shown a list. The window grows then.
    if (!this.held.readers.has(this)) return;
    this.#followLimit();
    this.composedFor = null;
    this.held.changed();
  };

  readonly loadPrevious = (): void => {};

  /** The largest window up to this size. */
  protected capped(limit: number, _isAskedFor: boolean): number {
    return Math.min(limit, QUERY_ROWS_MAX);
  }

  protected compose(own: Known | undefined): Omit<QuerySnapshot<V>, keyof Loading> | undefined {
    const { held, selection, shown } = this;
    const limit = this.limit;
    const { last, isForeign = false } = this.largestAnswer() ?? {};
    this.#followStoredValues(isForeign);
    const end = isForeign ? undefined : this.#endOf(last);
    const found = held
      .indexOf(this.table, selection)
      .scan(rangesUpTo(selection, end), selection.isDescending, limit + 1);
    const hasMore = found.splice(limit).length > 0 || last !== undefined;
    const rows = this.messagesOf(found.map(([, row]) => row))?.filter((it) => it !== undefined);
    this.#shownUpTo = found.at(-1)?.[0];
    const reached = found[limit - 1]?.[0];
    this.reached = reached;
    const isShort =
      own?.last !== undefined &&
      !covers([{ ...own, hasLater: false, lacksRow: false, hasNewer: false }], selection, reached);
    if (isShort && held.store.layers.size > 0 && this.room.status().connection === 'offline')
      this.searchBehindWindow();
    const isSame =
      rows?.length === shown.rows.length && rows.every((it, at) => it === shown.rows[at]);
    // With a later row, the list is no longer the one that its own answer vouches for.
    const since = Math.max(
      held.sinceOf(found),
      this.isLive ? -1 : Math.max(this.#since, this.seenOffset),
    );
    this.#since = since;
    const isComplete =
      own && own.span[1] >= since
        ? !own.isLate &&
          (!own.hasLater || this.isSearched) &&
          covers([{ ...own, hasLater: false }], selection, reached)
        : this.isCovered(since, reached);
    const lacksNewer = found.some(([, row]) => held.store.newer.has(row.key!));
    return (
      rows && { rows: isSame ? shown.rows : rows, hasMore, isComplete: isComplete && !lacksNewer }
    );
  }

  /** Online the server is about to fill the window, and a row from behind a gap would only flash up. Those that are shown stay until then. */
  #endOf(last: string | undefined): string | undefined {
    const shown = this.#shownUpTo;
    if (last === undefined || this.room.status().connection !== 'online') return undefined;
    if (shown === undefined || this.isLive) return last;
    return shown > last === this.selection.isDescending ? last : shown;
  }

  protected override isTouched(): boolean {
    const { held, table, selection } = this;
    return held
      .indexOf(table, selection)
      .touched.some((place) => isWithin(selection.ranges, place));
  }

  protected override activate(): void {
    super.activate();
    this.#followLimit();
  }

  #followLimit(): void {
    if (this.limit <= this.#followed) return;
    const grown = Math.max(this.limit, Math.ceil(GROWTH * this.#followed));
    this.#followed = this.capped(grown, false);
    this.follow({ ...this.window, limit: this.#followed });
  }

  protected override deactivate(): void {
    this.#followStoredValues(false);
    super.deactivate();
    this.#shownUpTo = undefined;
    this.#since = -1;
    this.limit = this.#followed = this.window.limit;
  }

  /** Rows that this page would not show may fill the window. Both sides agree on stored values, so those find others. */
  #followStoredValues(isNeeded: boolean): void {
    const before = this.#byStoredValues;
    const limit = this.#followed;
    if (isNeeded ? before?.limit === limit : before === undefined) return;
    const selection = { ...this.selection, indexing: 'stored', limit } as const;
    this.#byStoredValues = isNeeded
      ? { limit, release: this.held.answers.use(selection) }
      : undefined;
    before?.release();
  }
}
