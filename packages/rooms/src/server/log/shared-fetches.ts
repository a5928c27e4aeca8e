/**
 * Lets readers whose records lie close together in the log share a fetch, as those of a mass reconnect do. Reads gather
 * until some fetch ends, so a lone reader does not wait, and nothing is fetched ahead.
 */
import { Later } from '../waiting.ts';
import type { LogRecord } from './log-record.ts';

/** Offsets that are closer than this are read by one fetch. */
export const GAP_MAX = 32;
/** The runs of one fetch begin within so many offsets. */
const SPAN_MAX = 512;

export interface Read {
  /** Without those that retention, compaction or erasure has removed. */
  readonly records: LogRecord[];
  /** How many of the offsets were looked for. At least one. */
  readonly count: number;
}

interface Run {
  readonly offsets: readonly number[];
  resolve(read: Read | Promise<Read>): void;
}

export class SharedFetches {
  /** The offsets of the largest batch in the last fetch. A fetch brings whole batches, however few of their records it needs. */
  batchSpan = 0;
  readonly #fetch: (offsets: readonly number[]) => Promise<Read>;
  readonly #start = new Later(() => this.#startAll());
  #waiting: Run[] = [];
  #running = 0;

  /** `fetch` reads the first of the offsets, which are ascending. */
  constructor(fetch: (offsets: readonly number[]) => Promise<Read>) {
    this.#fetch = fetch;
  }

  read(offsets: readonly number[]): Promise<Read> {
    if (this.#running === 0) this.#start.request();
    return new Promise((resolve) => this.#waiting.push({ offsets, resolve }));
  }

  #startAll(): void {
    const groups: Run[][] = [];
    const gapMax = Math.max(GAP_MAX, this.batchSpan);
    const spanMax = Math.max(SPAN_MAX, this.batchSpan);
    let [start, last] = [-Infinity, -Infinity];
    for (const run of this.#waiting.sort((a, b) => a.offsets[0]! - b.offsets[0]!)) {
      const first = run.offsets[0]!;
      if (first - last > gapMax || first - start > spanMax) {
        groups.push([]);
        start = last = first;
      }
      groups.at(-1)!.push(run);
      last = Math.max(last, run.offsets.at(-1)!);
    }
    this.#waiting = [];
    for (const runs of groups) void this.#serve(runs);
  }

  async #serve(runs: readonly Run[]): Promise<void> {
    const all = [...new Set(runs.flatMap(({ offsets }) => offsets))].sort((a, b) => a - b);
    const fetched = this.#fetch(all);
    this.#running++;
    try {
      const { records, count } = await fetched;
      const byOffset = new Map(records.map((record) => [record.offset, record]));
      for (const run of runs) {
        const own = run.offsets.filter((offset) => offset <= all[count - 1]!);
        if (own.length === 0) this.#waiting.push(run);
        else
          run.resolve({ records: own.flatMap((it) => byOffset.get(it) ?? []), count: own.length });
      }
    } catch {
      // A damaged batch must fail only those who need it.
      for (const run of runs) run.resolve(runs.length === 1 ? fetched : this.#fetch(run.offsets));
    }
    this.#running--;
    this.#start.request();
  }
}
