/**
 * Repairs a page's copy of rows when no tombstone or position tells what it lacks. It covers the offsets that the log has
 * at its beginning, and needs no snapshot: whatever changes these rows meanwhile has a later offset, and is sent afterwards.
 */
import { LogRecord } from '../log/log-record.ts';
import type { Step } from '../log/room-rows.ts';
import { CopyComparison } from './copy-comparison.ts';
import type { Range } from './differing-ranges.ts';
import { blankRecord } from './queries/made-records.ts';
import type { Attempt, ReadParts, RowSource } from './room-read.ts';

/** Reading so many rows is one slice of work, and costs the user one request. */
const ROWS_PER_STEP = 500;
/** What a query of the store costs by itself, in rows. */
const QUERY_ROWS = 10;

export class RowComparison {
  readonly #parts: ReadParts;
  readonly #attempt: Attempt;
  readonly #copy: CopyComparison;
  #unpaidRows = 0;

  constructor(parts: ReadParts, attempt: Attempt) {
    this.#parts = parts;
    this.#attempt = attempt;
    this.#copy = new CopyComparison(parts, attempt);
  }

  /** Sends the repair as partial records. Resolves with the last offset that it covers, or undefined if the page needs all rows. */
  async run(): Promise<number | undefined> {
    const { membership, partition } = this.#parts;
    const all = await this.#attempt.step(() =>
      partition.ask(({ rooms }) => ({
        from: 0,
        to: partition.nextOffset,
        rows: rooms.get(membership.room).rows,
      })),
    );
    if (all.rows === 0) return undefined;
    const isRepaired = await this.#copy.run({
      all,
      scan: (range, visit) => this.#scan(range, visit),
      replace: (ranges) => this.#replace(ranges, all.to),
    });
    return isRepaired ? all.to - 1 : undefined;
  }

  takeDigests(digests: readonly number[]): void {
    this.#copy.takeDigests(digests);
  }

  async #scan({ from, to }: Range, visit: (row: LogRecord) => void): Promise<void> {
    for (let after = from - 1; after + 1 < to;) {
      await this.#pay();
      const { records, reached } = await this.#attempt.step(() => this.#read(after, to));
      records.forEach(visit);
      after = reached;
    }
  }

  async #replace(ranges: readonly Range[], end: number): Promise<void> {
    const { id, membership, partition } = this.#parts;
    for (const { from, to } of ranges) {
      const source: RowSource = {
        after: from - 1,
        get isDone() {
          return source.after + 1 >= to;
        },
        read: () => this.#pay().then(() => this.#read(source.after, to)),
      };
      await this.#attempt.sendRows(source, true);
    }
    const blank = blankRecord({ offset: end - 1, timestampMs: Math.floor(partition.latestMs) });
    await this.#attempt.whenAllowed(() => membership.page.output.sendRecord(id, blank, true));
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
