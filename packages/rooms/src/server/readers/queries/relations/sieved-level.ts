/**
 * The first level of a chain whose query has a sieve. It keeps the candidates up to the first one that passes behind the
 * window, without their values, and gives its host the rows of the window whenever it knows all verdicts.
 */
import { countInFront, withPrefixes } from '../../../../queries/ranges.ts';
import {
  CANDIDATES_MAX,
  factsOf,
  ownVerdictOf,
  tooManyCandidates,
  verdictOf,
  type Facts,
} from '../../../../queries/relations/sieve.ts';
import type { Root, Sieve } from '../../../../queries/relations/steps.ts';
import { indexKeyOfRow, type RowsDescription } from '../../../../queries/row-keys.ts';
import { keyInTable, tableOfKey } from '../../../../queries/tables.ts';
import type { Summary } from '../../../../queries/virtual-topic.ts';
import { digestTimeOf } from '../../../../records/digest.ts';
import { SCAN_BYTES } from '../../../../store/engine/port.ts';
import type { RoomStore } from '../../../../store/state/room-store.ts';
import type { View } from '../../../admission/views.ts';
import type { IndexCursor, PlacedRow, Viewer } from '../../../log/index-cursor.ts';
import { LogRecord } from '../../../log/log-record.ts';
import { cursorOf, type RowChange } from '../answer.ts';
import { KEPT_LENGTH, beginningOf, edgeBehindBeginning, edgeBytesOf } from '../long-keys.ts';
import { sievedSummaryUpTo } from '../made-records.ts';
import { viewerIn, type ChainLevel, type Intervals, type LevelHost } from './level.ts';
import { Probes } from './probes.ts';

/** Of a candidate without its texts, and of each of its facts. */
const CANDIDATE_BYTES = 384;
const FACT_BYTES = 32;
const RANK_DIGITS = 16;

/** One version of a row. */
interface Candidate {
  readonly key: string;
  /** Of a long one, only the beginning, and a number that keeps the order in which the scan has found such rows. */
  readonly indexKey: string;
  readonly timestampMs: number;
  readonly facts: Facts;
  /** The last verdict that was known. */
  passes: boolean;
}

const bytesOf = ({ key, indexKey, facts: { own, links } }: Candidate): number =>
  CANDIDATE_BYTES +
  FACT_BYTES * (own.length + links.length) +
  2 * (key.length + indexKey.length + links.join('').length);

const isLong = ({ indexKey }: { readonly indexKey: string }): boolean =>
  indexKey.length > KEPT_LENGTH;

export class SievedLevel implements ChainLevel {
  readonly table: RowsDescription;
  readonly #host: LevelHost;
  readonly #root: Root;
  readonly #sieve: Sieve;
  readonly #view: View;
  readonly #viewer: Viewer | undefined;
  #cursor: IndexCursor;
  /** Whether the cursor may be beyond the last candidate, because that has a long index key. */
  #isBeyond = false;
  #longCount = 0;
  readonly #probes: readonly Probes<Candidate>[];
  /** In their order. Those that fail by their own fields are not kept. */
  readonly #candidates: Candidate[] = [];
  readonly #passing: Candidate[] = [];
  readonly #byKey = new Map<string, Candidate>();
  /** What the host has. */
  readonly #given = new Map<string, Candidate>();
  /** The rows that have come since the last `flush`. */
  readonly #atHand = new Map<Candidate, LogRecord>();
  /** Whether the host may have other rows than the window. */
  #differs = false;
  #intervals: Intervals = [];
  #listened: IndexCursor['ranges'] | undefined;
  #candidateBytes = 0;
  /** The price of the candidates that it has read since the window was last full. */
  #scanned = 0;

  constructor(host: LevelHost, root: Root, view: View) {
    this.table = host.outlet.partition.tableOf(root.table);
    this.#host = host;
    this.#root = root;
    this.#sieve = root.sieve!;
    this.#view = view;
    this.#viewer = viewerIn(host.outlet, root, view);
    this.#cursor = cursorOf(host.outlet, root);
    const onNews = (candidate: Candidate): void => this.#judge(candidate);
    this.#probes = this.#sieve.steps.map((step) => new Probes(host, step, view, onNews));
  }

  get bytes(): number {
    const ownBytes = this.#candidateBytes + edgeBytesOf(this.#cursor);
    return this.#probes.reduce((sum, { bytes }) => sum + bytes, ownBytes);
  }

  get hasWork(): boolean {
    return !this.excess && (this.#isProbing || this.#lacksRows || this.#differs);
  }

  /** It depends only on the rows that the user sees, however the scan was divided into steps. */
  get excess(): string | undefined {
    const count = this.#next ? this.#indexIn(this.#candidates, this.#next) : this.#byKey.size;
    return count > CANDIDATES_MAX && !this.#isProbing ? tooManyCandidates() : undefined;
  }

  get summary(): Summary {
    const last = this.#next && this.#wholeKeyOf(this.#passing[this.#root.limit - 1]!);
    return sievedSummaryUpTo(last, this.#root.isDescending);
  }

  apply(change: RowChange): void {
    const { key, after } = change;
    const table = tableOfKey(key);
    for (const probes of this.#probes) if (probes.step.table === table) probes.apply(change);
    if (table !== this.#root.table) return;
    const placed = this.#cursor.find(after, this.#placeOf(after), this.#viewer);
    if (!placed) this.#remove(this.#byKey.get(key));
    else if (this.#isBeyond || isLong(placed)) this.#beginAgain();
    else this.#put(placed);
  }

  hasOnlyHiddenPartOf(row: LogRecord): boolean | undefined {
    const table = tableOfKey(row.key);
    const verdicts = this.#probes.flatMap((it) =>
      it.step.table === table ? (it.hasOnlyHiddenPartOf(row) ?? []) : [],
    );
    const viewer = this.#viewer;
    if (table === this.#root.table && this.#placeOf(row) !== undefined)
      verdicts.push(
        !!viewer && (!this.#placeOf(viewer.view(row)) || this.#cursor.missesPartOf(row, viewer)),
      );
    return verdicts.length > 0 ? verdicts.every(Boolean) : undefined;
  }

  flush(): void {
    if (this.#isBeyond && this.#lacksRows) this.#beginAgain();
    if (!this.#isProbing) this.#cutBehindWindow();
    if (this.#differs && this.#knowsWindow) this.#give();
    this.#atHand.clear();
    const { ranges } = this.#cursor;
    if (ranges === this.#listened) return;
    this.#listened = ranges;
    const entered = withPrefixes(this.#root.prefixes, ranges);
    this.#intervals = this.#host.listen(this.#root, this.#intervals, entered);
  }

  scan(store: RoomStore, count: number): number {
    let cost = 0;
    if (!this.#isProbing && this.#lacksRows) cost += this.#readCandidates(store, count / 2);
    for (const probes of this.#probes) cost += probes.scan(store, count - cost);
    if (this.#knowsWindow) cost += this.#readDue(store, count - cost);
    this.flush();
    return cost;
  }

  close(): void {
    this.#host.listen(this.#root, this.#intervals, []);
    for (const probes of this.#probes) probes.close();
  }

  /** The first candidate that passes behind the window. */
  get #next(): Candidate | undefined {
    return this.#passing[this.#root.limit];
  }

  get #lacksRows(): boolean {
    return !this.#cursor.isAll && this.#next === undefined;
  }

  get #isProbing(): boolean {
    return this.#probes.some((it) => it.hasWork);
  }

  get #knowsWindow(): boolean {
    return !this.#isProbing && !this.#lacksRows && !this.excess;
  }

  #readCandidates(store: RoomStore, count: number): number {
    if (this.#isBeyond) this.#beginAgain();
    // The steps grow while candidates fail.
    const wanted = this.#root.limit + 1 - this.#passing.length + this.#scanned;
    const { rows, cost } = this.#cursor.read(store, Math.min(count, wanted), this.#viewer);
    for (const placed of rows) this.#put(placed);
    this.#scanned += cost;
    return cost;
  }

  /** Takes the rows that the host lacks from the store. Returns how many it has read. */
  #readDue({ rows }: RoomStore, count: number): number {
    const { room } = this.#host.outlet;
    let read = 0;
    let bytes = 0;
    for (const candidate of this.#passing.slice(0, this.#root.limit)) {
      if (read >= count || bytes >= SCAN_BYTES) break;
      if (this.#given.get(candidate.key) === candidate || this.#atHand.has(candidate)) continue;
      const row = rows.get(room, candidate.key);
      // A view that looks at more than its arguments may answer otherwise by now.
      const shown = row && this.#view(new LogRecord({ room, row }));
      if (shown && digestTimeOf(shown) === candidate.timestampMs)
        this.#atHand.set(candidate, shown);
      else this.#remove(candidate);
      read++;
      bytes += row?.encoded.length ?? 0;
    }
    return read;
  }

  #give(): void {
    const window = new Map(this.#passing.slice(0, this.#root.limit).map((it) => [it.key, it]));
    this.#differs = false;
    this.#scanned = 0;
    for (const key of this.#given.keys()) {
      if (window.has(key)) continue;
      this.#given.delete(key);
      this.#host.onRow(key, undefined);
    }
    for (const [key, candidate] of window) {
      if (this.#given.get(key) === candidate) continue;
      const row = this.#atHand.get(candidate);
      this.#differs ||= row === undefined;
      if (row === undefined) continue;
      this.#given.set(key, candidate);
      this.#host.onRow(key, row);
    }
  }

  #cutBehindWindow(): void {
    const next = this.#next;
    if (next === undefined) return;
    while (this.#candidates.at(-1) !== next) this.#remove(this.#candidates.at(-1));
    const edge = isLong(next)
      ? edgeBehindBeginning(next.indexKey, this.#root.isDescending)
      : next.indexKey;
    this.#isBeyond = isLong(next);
    if (edge !== this.#cursor.edge) this.#cursor.moveTo(edge);
  }

  #beginAgain(): void {
    while (this.#candidates.length > 0) this.#remove(this.#candidates.at(-1));
    this.#cursor = cursorOf(this.#host.outlet, this.#root);
    this.#isBeyond = false;
    this.#differs = true;
  }

  #keptKeyOf(placed: PlacedRow): string {
    if (!isLong(placed)) return placed.indexKey;
    const count = ++this.#longCount;
    const rank = this.#root.isDescending ? Number.MAX_SAFE_INTEGER - count : count;
    return beginningOf(placed.indexKey) + `${rank}`.padStart(RANK_DIGITS, '0');
  }

  #wholeKeyOf(candidate: Candidate): string {
    if (!isLong(candidate)) return candidate.indexKey;
    const { partition, room } = this.#host.outlet;
    const { fields, indexing, prefixes } = this.#root;
    const row = partition.askNow(({ rows }) => rows.get(room, candidate.key));
    const shown = row && this.#view(new LogRecord({ room, row }));
    const order = { fields, indexing, prefixes };
    return indexKeyOfRow(this.table, order, keyInTable(candidate.key), shown) ?? candidate.indexKey;
  }

  #put(placed: PlacedRow): void {
    const { row } = placed;
    const key = row.key!;
    const before = this.#byKey.get(key);
    const facts = factsOf(this.table, this.#sieve, row, this.#host.outlet.links);
    const ownVerdict = ownVerdictOf(this.#sieve.rule, facts);
    if (ownVerdict === false) return this.#remove(before);
    // A candidate that passes by its own fields needs no probes.
    const needed = ownVerdict ? { ...facts, links: [] } : facts;
    const timestampMs = digestTimeOf(row);
    const indexKey = this.#keptKeyOf(placed);
    const candidate = { key, indexKey, timestampMs, facts: needed, passes: false };
    // This comes first, so that the probes of the former version go on.
    for (const [at, link] of needed.links.entries())
      if (link !== undefined) this.#probes[at]!.use(link, candidate);
    this.#remove(before);
    this.#candidates.splice(this.#indexIn(this.#candidates, candidate), 0, candidate);
    this.#byKey.set(key, candidate);
    this.#candidateBytes += bytesOf(candidate);
    this.#atHand.set(candidate, row);
    this.#judge(candidate);
  }

  #remove(candidate: Candidate | undefined): void {
    if (candidate === undefined) return;
    this.#setPasses(candidate, false);
    this.#candidates.splice(this.#indexIn(this.#candidates, candidate), 1);
    this.#byKey.delete(candidate.key);
    this.#atHand.delete(candidate);
    this.#candidateBytes -= bytesOf(candidate);
    for (const [at, link] of candidate.facts.links.entries())
      if (link !== undefined) this.#probes[at]!.release(link, candidate);
  }

  #judge(candidate: Candidate): void {
    const exists = (at: number, link: string): boolean | undefined => this.#probes[at]!.has(link);
    const verdict = verdictOf(this.#sieve.rule, candidate.facts, exists);
    if (verdict !== undefined) this.#setPasses(candidate, verdict);
  }

  #setPasses(candidate: Candidate, passes: boolean): void {
    if (candidate.passes === passes) return;
    const at = this.#indexIn(this.#passing, candidate);
    if (passes) this.#passing.splice(at, 0, candidate);
    else this.#passing.splice(at, 1);
    candidate.passes = passes;
    this.#differs ||= at < this.#root.limit;
  }

  #indexIn(list: readonly Candidate[], { indexKey }: Candidate): number {
    const { isDescending } = this.#root;
    return countInFront(list, (it) =>
      isDescending ? it.indexKey > indexKey : it.indexKey < indexKey,
    );
  }

  #placeOf(row: LogRecord | undefined): string | undefined {
    const { fields, indexing } = this.#root;
    return row && indexKeyOfRow(this.table, { fields, indexing }, keyInTable(row.key!), row);
  }
}
