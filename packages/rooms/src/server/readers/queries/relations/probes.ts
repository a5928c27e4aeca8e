/** For one step of a sieve: which links of the candidates have a witness. A *probe* finds that out for one link, and keeps it up. */
import { partsOf } from '../../../../queries/index-key.ts';
import { partOfLink, selectionOfLink, type Step } from '../../../../queries/relations/steps.ts';
import { indexKeyOfRow } from '../../../../queries/row-keys.ts';
import { keyInTable } from '../../../../queries/tables.ts';
import type { RoomStore } from '../../../../store/state/room-store.ts';
import type { View } from '../../../admission/views.ts';
import type { IndexCursor, Viewer } from '../../../log/index-cursor.ts';
import type { LogRecord } from '../../../log/log-record.ts';
import { COSTS } from '../../../users/accounts.ts';
import { cursorOf, type RowChange } from '../answer.ts';
import { edgeBytesOf } from '../long-keys.ts';
import { viewerIn, type Intervals, type LevelHost } from './level.ts';

/** Of a probe without its ranges. */
const PROBE_BYTES = 512;
const BYTES_PER_CHARACTER = 8;

interface Probe<User> {
  readonly link: string;
  readonly users: Set<User>;
  intervals: Intervals;
  /** The stored key of one. */
  witness: string | undefined;
}

interface Search {
  readonly cursor: IndexCursor;
  /** The price of its steps so far. */
  cost: number;
}

/** A `User` is a candidate. */
export class Probes<User> {
  readonly step: Step;
  readonly #host: LevelHost;
  readonly #viewer: Viewer | undefined;
  readonly #onNews: (user: User) => void;
  /** By the part of their link. */
  readonly #all = new Map<string, Probe<User>>();
  /** The probes that are looking for a witness. A search begins with its first step. */
  readonly #searches = new Map<Probe<User>, Search | undefined>();
  #probeBytes = 0;

  /** `onNews` gets each user of a link for which `has` may have changed. */
  constructor(host: LevelHost, step: Step, view: View, onNews: (user: User) => void) {
    this.step = step;
    this.#host = host;
    this.#viewer = viewerIn(host.outlet, step, view);
    this.#onNews = onNews;
  }

  /** The searches run one after another, so only the first has a cursor. */
  get bytes(): number {
    const [search] = this.#searches.values();
    return this.#probeBytes + (search ? edgeBytesOf(search.cursor) : 0);
  }

  get hasWork(): boolean {
    return this.#searches.size > 0;
  }

  /** Takes a link that is in use. Undefined while its probe is searching. */
  has(link: string): boolean | undefined {
    const probe = this.#all.get(partOfLink(this.step, link))!;
    return this.#searches.has(probe) ? undefined : probe.witness !== undefined;
  }

  use(link: string, user: User): void {
    const part = partOfLink(this.step, link);
    const known = this.#all.get(part);
    if (known) return void known.users.add(user);
    const probe = { link, users: new Set([user]), intervals: [], witness: undefined };
    this.#all.set(part, probe);
    this.#searches.set(probe, undefined);
    this.#probeBytes += this.#bytesOf(link);
  }

  release(link: string, user: User): void {
    const part = partOfLink(this.step, link);
    const probe = this.#all.get(part)!;
    probe.users.delete(user);
    if (probe.users.size > 0) return;
    this.#host.listen(this.step, probe.intervals, []);
    this.#all.delete(part);
    this.#searches.delete(probe);
    this.#probeBytes -= this.#bytesOf(probe.link);
  }

  /** Takes any change of its table. */
  apply({ key, before, after }: RowChange): void {
    const to = this.#placeOf(after);
    const target = this.#probeAt(to);
    const isWitness = target && this.#finderOf(target).find(after, to, this.#viewer);
    const source = this.#probeAt(this.#placeOf(before));
    if (source?.witness === key && !(isWitness && source === target)) {
      source.witness = undefined;
      this.#searches.set(source, undefined);
    }
    if (isWitness && target.witness === undefined) this.#end(target, key);
  }

  /** As in `Level`. */
  hasOnlyHiddenPartOf(row: LogRecord): boolean | undefined {
    const viewer = this.#viewer;
    const probe = this.#probeAt(this.#placeOf(row));
    if (probe === undefined) return undefined;
    if (viewer === undefined) return false;
    return !this.#placeOf(viewer.view(row)) || this.#finderOf(probe).missesPartOf(row, viewer);
  }

  /** As a `Scan`. */
  scan(store: RoomStore, count: number): number {
    let cost = 0;
    for (const probe of this.#searches.keys()) {
      while (cost < count && this.#searches.has(probe))
        cost += this.#search(store, probe, count - cost);
      if (cost >= count) break;
    }
    return cost;
  }

  close(): void {
    for (const { intervals } of this.#all.values()) this.#host.listen(this.step, intervals, []);
  }

  #search(store: RoomStore, probe: Probe<User>, count: number): number {
    const search = this.#searches.get(probe) ?? this.#begin(probe);
    // The steps grow while a view or a filter refuses what they find.
    const read = search.cursor.read(store, Math.min(count, 1 + search.cost), this.#viewer);
    const cost = Math.max(1, read.cost);
    const [found] = read.rows;
    search.cost += cost;
    if (found || search.cursor.isAll) this.#end(probe, found?.row.key ?? undefined);
    return cost;
  }

  #begin(probe: Probe<User>): Search {
    const selection = selectionOfLink(this.step, probe.link);
    const search = { cursor: cursorOf(this.#host.outlet, selection), cost: 0 };
    probe.intervals = this.#host.listen(this.step, probe.intervals, selection.ranges);
    this.#searches.set(probe, search);
    return search;
  }

  #end(probe: Probe<User>, witness: string | undefined): void {
    const selection = selectionOfLink(this.step, probe.link);
    // A write can bring the witness before the search has begun.
    probe.intervals = this.#host.listen(this.step, probe.intervals, selection.ranges);
    probe.witness = witness;
    this.#searches.delete(probe);
    for (const user of probe.users) this.#onNews(user);
  }

  /** A cursor that has passed all rows of the link. */
  #finderOf({ link }: Probe<User>): IndexCursor {
    const cursor = cursorOf(this.#host.outlet, selectionOfLink(this.step, link));
    cursor.moveTo(undefined);
    return cursor;
  }

  #placeOf(row: LogRecord | undefined): string | undefined {
    const { table, fields, indexing } = this.step;
    const described = this.#host.outlet.partition.tableOf(table);
    return row && indexKeyOfRow(described, { fields, indexing }, keyInTable(row.key!), row);
  }

  #probeAt(place: string | undefined): Probe<User> | undefined {
    return place === undefined ? undefined : this.#all.get(partsOf(place)[0]!);
  }

  #bytesOf(link: string): number {
    const rangeBytes = COSTS.range + BYTES_PER_CHARACTER * link.length;
    return PROBE_BYTES + rangeBytes * this.step.ranges.length;
  }
}
