/**
 * The rows that one member of a chain selects. Each link has a *group*: an ordinary window or count, which takes this level
 * for its page.
 */
import { partsOf } from '../../../../queries/index-key.ts';
import { countInFront, withPrefixes, type IndexRange } from '../../../../queries/ranges.ts';
import { OF_ROW, partOfLink, selectionOfLink } from '../../../../queries/relations/steps.ts';
import type { LinkSummary, Step } from '../../../../queries/relations/steps.ts';
import { indexKeyOfRow, type RowsDescription } from '../../../../queries/row-keys.ts';
import type { Selection } from '../../../../queries/selection.ts';
import { keyInTable, tableOfKey } from '../../../../queries/tables.ts';
import type { Summary } from '../../../../queries/virtual-topic.ts';
import type { RoomStore } from '../../../../store/state/room-store.ts';
import type { View } from '../../../admission/views.ts';
import type { Viewer } from '../../../log/index-cursor.ts';
import type { LogRecord } from '../../../log/log-record.ts';
import { COSTS } from '../../../users/accounts.ts';
import type { Outlet, RowChange } from '../answer.ts';
import { CountAnswer } from '../count-answer.ts';
import type { Interval } from '../interval-tree.ts';
import type { RangeListener } from '../room-queries.ts';
import { WindowAnswer } from '../window-answer.ts';

/** Of a group without its rows and its ranges. */
const GROUP_BYTES = 1536;
const BYTES_PER_CHARACTER = 8;

export type Intervals = readonly Interval<RangeListener>[];

/** Makes the query hear of the changes in these ranges of an index, in place of the `old` ones. */
export type Listen = (index: Selection, old: Intervals, ranges: readonly IndexRange[]) => Intervals;

export interface LevelHost {
  readonly outlet: Outlet;
  readonly listen: Listen;
  maySend(): boolean;
  /** A row has entered the level or has changed. Without `row` it has left. */
  onRow(key: string, row: LogRecord | undefined): void;
}

/** What the answer of a chain needs of each level. */
export interface ChainLevel {
  readonly table: RowsDescription;
  readonly bytes: number;
  readonly hasWork: boolean;
  /** These two are as in `Answer`. */
  readonly summary: Summary;
  readonly excess?: string | undefined;
  /** Takes any change of the chain's tables. */
  apply(change: RowChange): void;
  /** As in `Answer`. Undefined if the level is not concerned. */
  hasOnlyHiddenPartOf(row: LogRecord): boolean | undefined;
  flush(): void;
  /** As a `Scan`. */
  scan(store: RoomStore, count: number): number;
  close(): void;
}

/** Undefined if this table of a chain has no view. */
export const viewerIn = (outlet: Outlet, { table }: Selection, view: View): Viewer | undefined =>
  outlet.viewedTables!.includes(table)
    ? { table: outlet.partition.tableOf(table), view }
    : undefined;

interface Group {
  readonly link: string;
  readonly answer: WindowAnswer | CountAnswer;
  readonly keys: Set<string>;
  /** How many rows of the level above have its link. */
  users: number;
  intervals: Intervals;
  bytes: number;
}

export class Level implements ChainLevel {
  readonly step: Step;
  readonly table: RowsDescription;
  bytes = 0;
  readonly #host: LevelHost;
  readonly #isFirst: boolean;
  readonly #isViewed: boolean;
  readonly #view: View;
  /** By the part of their link. The first level has one group, whose link is empty. */
  readonly #groups = new Map<string, Group>();
  /** By the stored key of each row above, the group of its link. */
  readonly #byUser = new Map<string, Group>();
  /** By stored key. A row that moves can enter one group before it has left the other. */
  readonly #owners = new Map<string, Group>();
  readonly #touched = new Set<Group>();
  readonly #busy = new Set<Group>();
  readonly #unused = new Set<Group>();
  /** In the order of the links, because a digest covers it. */
  readonly #links: LinkSummary[] = [];
  #summary: Summary | undefined;

  constructor(host: LevelHost, step: Step, view: View, isFirst: boolean) {
    this.step = step;
    this.table = host.outlet.partition.tableOf(step.table);
    this.#host = host;
    this.#view = view;
    this.#isFirst = isFirst;
    this.#isViewed = host.outlet.viewedTables!.includes(step.table);
    if (isFirst) this.setLink('', '');
  }

  get hasWork(): boolean {
    return this.#busy.size > 0 || this.#unused.size > 0;
  }

  /** It is the same object until it changes. */
  get summary(): Summary {
    this.#summary ??= { links: [...this.#links] };
    return this.#summary;
  }

  /** The row above with this key has another link from now on, or none. */
  setLink(user: string, link: string | undefined): void {
    const before = this.#byUser.get(user);
    if (before?.link === link) return;
    if (before && --before.users === 0) this.#unused.add(before);
    if (link === undefined) return void this.#byUser.delete(user);
    const group = this.#groups.get(this.#partOf(link)) ?? this.#add(link);
    group.users++;
    this.#unused.delete(group);
    this.#byUser.set(user, group);
  }

  apply(change: RowChange): void {
    if (tableOfKey(change.key) !== this.step.table) return;
    const from = this.#placeOf(change.before);
    const to = this.#placeOf(change.after);
    for (const group of new Set([this.#groupAt(from), this.#groupAt(to)])) {
      if (group === undefined) continue;
      group.answer.apply({ ...change, from, to });
      this.#touched.add(group);
      if (group.answer.hasWork) this.#busy.add(group);
    }
  }

  hasOnlyHiddenPartOf(row: LogRecord): boolean | undefined {
    if (tableOfKey(row.key) !== this.step.table) return undefined;
    const answer = this.#groupAt(this.#placeOf(row))?.answer;
    return answer && (!this.#placeOf(this.#view(row)) || answer.hasOnlyHiddenPartOf(row));
  }

  flush(): void {
    for (const group of this.#unused) this.#remove(group);
    for (const group of this.#touched) this.#keepUp(group);
  }

  scan(store: RoomStore, count: number): number {
    let cost = 0;
    for (const group of this.#busy) {
      if (cost >= count || !this.#host.maySend()) break;
      cost += 1 + group.answer.scan(store, Math.ceil(count - cost));
      this.#keepUp(group);
    }
    return cost;
  }

  close(): void {
    for (const { intervals } of this.#groups.values()) this.#host.listen(this.step, intervals, []);
  }

  #partOf(link: string): string {
    return this.#isFirst ? '' : partOfLink(this.step, link);
  }

  #placeOf(row: LogRecord | undefined): string | undefined {
    const { fields, indexing } = this.step;
    return row && indexKeyOfRow(this.table, { fields, indexing }, keyInTable(row.key!), row);
  }

  #groupAt(place: string | undefined): Group | undefined {
    if (place === undefined) return undefined;
    return this.#groups.get(this.#isFirst ? '' : partsOf(place)[0]!);
  }

  #add(link: string): Group {
    const host = this.#host;
    const { partition, room, onNewerRow } = host.outlet;
    const selection = this.#isFirst ? this.step : selectionOfLink(this.step, link);
    const outlet: Outlet = {
      partition,
      room,
      onNewerRow,
      wishes: {},
      isViewed: this.#isViewed,
      isPlain: false,
      get maySend() {
        return host.maySend();
      },
      send: (records) => records.forEach((it) => this.#take(group, it.key!, it)),
    };
    const answer = new (selection.limit === 0 ? CountAnswer : WindowAnswer)(outlet, selection, {});
    const group: Group = { link, answer, keys: new Set(), users: 0, intervals: [], bytes: 0 };
    answer.open(this.#view);
    this.#groups.set(this.#partOf(link), group);
    this.#busy.add(group);
    return group;
  }

  #take(group: Group, key: string, record: LogRecord | undefined): void {
    if (record?.value) {
      group.keys.add(key);
      this.#owners.set(key, group);
      return this.#host.onRow(key, record);
    }
    group.keys.delete(key);
    if (this.#owners.get(key) !== group) return;
    this.#owners.delete(key);
    this.#host.onRow(key, undefined);
  }

  #keepUp(group: Group): void {
    const { answer, link } = group;
    if (answer instanceof WindowAnswer) {
      answer.flush();
      answer.condense();
    }
    const ranges = withPrefixes(this.step.prefixes, answer.ranges);
    group.intervals = this.#host.listen(this.step, group.intervals, ranges);
    const rangeBytes = COSTS.range + BYTES_PER_CHARACTER * link.length;
    // The level and the one below note each row once more.
    const bytes = GROUP_BYTES + rangeBytes * this.step.ranges.length + 2 * answer.bytes;
    this.bytes += bytes - group.bytes;
    group.bytes = bytes;
    const end = answer instanceof WindowAnswer ? this.#endOf(answer, link) : answer.summary!.count;
    this.#setSummary(link, end === undefined ? [link] : [link, end]);
    this.#touched.delete(group);
    if (answer.hasWork) this.#busy.add(group);
    else this.#busy.delete(group);
  }

  #endOf({ lastPlace }: WindowAnswer, link: string): string | undefined {
    if (lastPlace?.isShortened) return OF_ROW + lastPlace.key;
    return lastPlace?.indexKey.slice(this.#partOf(link).length);
  }

  #setSummary(link: string, now: LinkSummary | undefined): void {
    const at = countInFront(this.#links, ([it]) => it < link);
    const before = this.#links[at]?.[0] === link ? this.#links[at] : undefined;
    if (before?.length === now?.length && before?.[1] === now?.[1]) return;
    this.#links.splice(at, before ? 1 : 0, ...(now ? [now] : []));
    this.#summary = undefined;
  }

  #remove(group: Group): void {
    for (const key of group.keys) this.#take(group, key, undefined);
    this.#host.listen(this.step, group.intervals, []);
    this.bytes -= group.bytes;
    this.#setSummary(group.link, undefined);
    this.#groups.delete(this.#partOf(group.link));
    for (const set of [this.#touched, this.#busy, this.#unused]) set.delete(group);
  }
}
