/**
 * Repairs a page's copy of rows when no tombstone or position tells what it lacks. It covers the offsets that the log has
 * at its beginning, and needs no snapshot: whatever changes these rows meanwhile has a later offset, and is sent afterwards.
 */
import { BOUNDS_MAX } from '../../wire/messages.ts';
import { LogRecord, NO_HEADERS } from '../log/log-record.ts';
import type { Step } from '../log/room-rows.ts';
import { RANGES_MAX, differingRanges, type Range, type Sides } from './differing-ranges.ts';
import type { Attempt, ReadParts, RowSource } from './room-read.ts';

/** Reading so many rows is one slice of work, and costs the user one request. */
const ROWS_PER_STEP = 500;
/** What a query of the store costs by itself, in rows. */
const QUERY_ROWS = 10;
/** In the heap, with its bounds, its digests and the range that it is part of. */
const RANGE_BYTES = 200;
const ANSWER_MS_MAX = 30_000;

export class RowComparison implements Sides {
  readonly #parts: ReadParts;
  readonly #attempt: Attempt;
  #onDigests: ((digests: readonly number[]) => void) | undefined;
  #unpaidRows = 0;

  constructor(parts: ReadParts, attempt: Attempt) {
    this.#parts = parts;
    this.#attempt = attempt;
  }

  /** Sends the repair as partial records. Resolves with the last offset that it covers, or undefined if the page needs all rows. */
  async run(): Promise<number | undefined> {
    const { membership, partition } = this.#parts;
    const { account } = membership.page;
    const all = await this.#attempt.step(() =>
      partition.ask(({ rooms }) => ({
        from: 0,
        to: partition.nextOffset,
        rows: rooms.get(membership.room).rows,
      })),
    );
    const bytes = RANGE_BYTES * Math.min(RANGES_MAX, 2 * all.rows + 1);
    // As much again stays free for the user's other requests.
    if (all.rows === 0 || account.whyFull(2 * bytes) !== undefined) return undefined;
    account.heldBytes += bytes;
    try {
      const ranges = await differingRanges(all, this);
      if (ranges === undefined) return undefined;
      await this.#replace(ranges, all.to);
      return all.to - 1;
    } finally {
      account.heldBytes -= bytes;
    }
  }

  takeDigests(digests: readonly number[]): void {
    this.#onDigests?.(digests);
  }

  async scan({ from, to }: Range, visit: (row: LogRecord) => void): Promise<void> {
    for (let after = from - 1; after + 1 < to;) {
      await this.#pay();
      const { records, reached } = await this.#attempt.step(() => this.#read(after, to));
      records.forEach(visit);
      after = reached;
    }
  }

  async ask(all: readonly number[]): Promise<number[] | undefined> {
    const digests: number[] = [];
    while (digests.length < all.length) {
      const bounds = all.slice(digests.length, digests.length + BOUNDS_MAX);
      let answer: readonly number[] | undefined;
      this.#onDigests = (given) => {
        answer = given.length === bounds.length ? given : [];
        this.#parts.membership.page.changes.notify();
      };
      await this.#send('compare', bounds);
      await this.#attempt.until(() => answer !== undefined, ANSWER_MS_MAX);
      this.#onDigests = undefined;
      if (!answer?.length) return undefined;
      digests.push(...answer);
    }
    return digests;
  }

  async #replace(ranges: readonly Range[], end: number): Promise<void> {
    const { id, membership, partition } = this.#parts;
    const bounds = [...ranges.flatMap(({ from, to }) => [from, to]), end, Number.MAX_SAFE_INTEGER];
    while (bounds.length > 0) await this.#send('drop', bounds.splice(0, BOUNDS_MAX));
    for (const { from, to } of ranges.filter(({ rows }) => rows > 0)) {
      const source: RowSource = {
        after: from - 1,
        get isDone() {
          return source.after + 1 >= to;
        },
        read: () => this.#pay().then(() => this.#read(source.after, to)),
      };
      await this.#attempt.sendRows(source, true);
    }
    const position = { offset: end - 1, timestampMs: Math.floor(partition.latestMs) };
    const blank = new LogRecord({ ...position, key: null, value: null, headers: NO_HEADERS });
    await this.#attempt.whenAllowed(() => membership.page.output.sendRecord(id, blank, true));
  }

  async #send(type: 'compare' | 'drop', bounds: readonly number[]): Promise<void> {
    const { id, membership } = this.#parts;
    await this.#attempt.until(() => membership.maySend);
    await this.#attempt.whenAllowed(() => membership.page.output.send({ type, id, bounds }));
  }

  async #read(after: number, before: number): Promise<Step> {
    const { room } = this.#parts.membership;
    const { rows, isAll } = await this.#parts.partition.ask((store) =>
      store.step(() => store.rows.between(room, { after, before }, { count: ROWS_PER_STEP })),
    );
    const records = rows.map((row) => new LogRecord({ room, row }));
    this.#unpaidRows += isAll ? QUERY_ROWS + rows.length : ROWS_PER_STEP;
    return { records, reached: isAll ? before - 1 : records.at(-1)!.offset };
  }

  /** Rows that are read but not sent are not slowed down by the connection. */
  async #pay(): Promise<void> {
    if (this.#unpaidRows < ROWS_PER_STEP) return;
    const { allowance } = this.#parts.membership.page;
    this.#unpaidRows -= ROWS_PER_STEP;
    allowance.take('requestsPerSecond');
    await this.#attempt.until(() => false, allowance.waitMs('requestsPerSecond'));
  }
}
