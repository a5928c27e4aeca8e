/** Keeps one page of a table up to date. Only that page is in memory, however large the table is. */
import type { ReactiveController, ReactiveControllerHost } from 'lit';
import { asError } from '@odradek/client/errors';
import type { RoomData, RowsPage, RowsRequest } from '@odradek/rooms/operator';

export const PAGE_ROWS = 50;
/** A scan pauses after this many rows, or this many requests, until the operator asks for more. */
export const SCAN_ROWS_MAX = 100_000;
const SCAN_REQUESTS_MAX = 500;
/** A page that takes a longer scan is not read again after each write. */
export const LIVE_SCAN_ROWS_MAX = 10_000;

export type PageQuery = Omit<RowsRequest, 'count' | 'after'>;

/** While `reading`, rows appear as they are found. While `refreshing`, the old page stays until the new one is whole. */
export type PageState =
  | { readonly is: 'reading' | 'refreshing' | 'live' | 'paused' | 'outdated' }
  | { readonly is: 'failed'; readonly error: Error };

export class LivePage implements ReactiveController {
  state: PageState = { is: 'reading' };
  page: RowsPage | undefined;
  readonly #host: Pick<ReactiveControllerHost, 'addController' | 'requestUpdate'>;
  readonly #rows: RoomData['rows'];
  #query: PageQuery | undefined;
  /** Where each page behind the first begins, up to the one that is shown. */
  #starts: readonly string[] = [];
  #reading = new AbortController();

  constructor(
    host: Pick<ReactiveControllerHost, 'addController' | 'requestUpdate'>,
    rows: RoomData['rows'],
  ) {
    this.#host = host;
    this.#rows = rows;
    host.addController(this);
  }

  /** Counts from 1. */
  get number(): number {
    return this.#starts.length + 1;
  }

  /** Whether a scan has ended before the page was full or the table was read. */
  get isPartial(): boolean {
    return this.page?.next !== undefined && this.page.records.length < PAGE_ROWS;
  }

  hostDisconnected(): void {
    this.#reading.abort();
    this.#query = undefined;
  }

  async show(query: PageQuery): Promise<void> {
    if (JSON.stringify(query) === JSON.stringify(this.#query)) return;
    this.#query = query;
    await this.#turnTo([]);
  }

  async next(): Promise<void> {
    if (this.page?.next !== undefined) await this.#turnTo([...this.#starts, this.page.next]);
  }

  previous(): Promise<void> {
    return this.#turnTo(this.#starts.slice(0, -1));
  }

  reload(): Promise<void> {
    return this.#read('reading');
  }

  scanFurther(): Promise<void> {
    return this.#read('reading', this.page);
  }

  stop(): void {
    this.#reading.abort();
    this.#enter({ is: 'paused' });
  }

  /** Takes the table's present revision. */
  async notice(revision: string): Promise<void> {
    const { state, page } = this;
    if (page === undefined || revision === page.revision) return;
    if (state.is === 'paused') this.#enter({ is: 'outdated' });
    else if (state.is === 'live' || (state.is === 'failed' && this.#isCheap))
      await this.#read('refreshing');
  }

  /** Reads the page again without a write, unless it took a long scan. */
  async recheck(): Promise<void> {
    if (this.state.is === 'live') await this.#read('refreshing');
    else if (this.state.is === 'failed') await this.reload();
  }

  get #isCheap(): boolean {
    return !this.isPartial && this.page!.scanned <= LIVE_SCAN_ROWS_MAX;
  }

  #turnTo(starts: readonly string[]): Promise<void> {
    this.#starts = starts;
    this.page = undefined;
    return this.reload();
  }

  async #read(is: 'reading' | 'refreshing', begun?: RowsPage): Promise<void> {
    const query = this.#query;
    if (query === undefined) return;
    this.#reading.abort();
    this.#reading = new AbortController();
    const { signal } = this.#reading;
    const scannedMax = (begun?.scanned ?? 0) + SCAN_ROWS_MAX;
    let page = begun;
    this.#enter({ is });
    try {
      for (let requests = 0; requests < SCAN_REQUESTS_MAX; requests++) {
        const count = PAGE_ROWS - (page?.records.length ?? 0);
        const part = await this.#rows({
          ...query,
          count,
          after: page?.next ?? this.#starts.at(-1),
        });
        if (signal.aborted) return;
        page = page ? joined(page, part) : part;
        if (part.next === undefined || part.records.length >= count || page.scanned >= scannedMax)
          break;
        if (is === 'reading') this.page = page;
        this.#host.requestUpdate();
      }
      this.page = page;
      this.#enter({ is: this.#isCheap ? 'live' : 'paused' });
    } catch (error) {
      if (!signal.aborted) this.#enter({ is: 'failed', error: asError(error) });
    }
  }

  #enter(state: PageState): void {
    this.state = state;
    this.#host.requestUpdate();
  }
}

/** The page keeps its first revision, so that a write during the scan counts as a change. */
const joined = (page: RowsPage, part: RowsPage): RowsPage => ({
  records: [...page.records, ...part.records],
  next: part.next,
  scanned: page.scanned + part.scanned,
  notice: page.notice ?? part.notice,
  revision: page.revision,
});
