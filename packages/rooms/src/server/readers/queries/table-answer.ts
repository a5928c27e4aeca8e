/** All rows of a table that a user sees. In place of the rows it keeps an offset, up to which the page has them. */
import type { IndexRange, Selection } from '../../../queries/selection.ts';
import { keyInTable, tableOfKey } from '../../../queries/tables.ts';
import { EMPTY_DIGEST, digestTimeOf, toggleRow } from '../../../records/digest.ts';
import type { Position } from '../../../records/room-record.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { Room } from '../../../store/state/rooms.ts';
import type { View } from '../../admission/views.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { isShownAlike } from '../ancestor-effect.ts';
import type { Range } from '../differing-ranges.ts';
import type { SavedAnswer } from '../saved-request.ts';
import type { Answer, Beginning, Outlet, RowChange, SnapshotTools, Tools } from './answer.ts';
import { DueChildren } from './due-children.ts';
import { positionOf, tombstoneOf } from './made-records.ts';
import { bytesOfKey, type PastRows } from './past-rows.ts';
import { TableRows } from './table-rows.ts';
import { Laps, TableSnapshot } from './table-snapshot.ts';

/** Sums up the rows that a view shows up to an offset. */
class Tally {
  /** Undefined until the answer is open. */
  view: View | undefined;
  upTo: number;
  count: number;
  digest: number;
  /** As a page computes it that does not know views. */
  plainDigest: number;

  constructor(view: View | undefined, upTo: number, saved: SavedAnswer = {}) {
    this.view = view;
    this.upTo = upTo;
    this.count = saved.count ?? 0;
    this.digest = saved.digest ?? EMPTY_DIGEST;
    this.plainDigest = saved.plainDigest ?? EMPTY_DIGEST;
  }

  /** Returns the row as it is shown, if it counts. */
  add(row: LogRecord | undefined, sign: 1 | -1): LogRecord | undefined {
    const shown = row && row.offset <= this.upTo ? this.view!(row) : undefined;
    if (shown === undefined) return undefined;
    this.count += sign;
    this.digest = toggleRow(this.digest, shown.offset, digestTimeOf(shown));
    this.plainDigest = toggleRow(this.plainDigest, shown.offset, shown.timestampMs);
    return shown;
  }
}

/** For a page that has every row of its room. The store sums those up, so this only shows them. */
class RoomTally extends Tally {
  override add(row: LogRecord | undefined): LogRecord | undefined {
    return row && row.offset <= this.upTo ? this.view!(row) : undefined;
  }
}

const NOTHING_YET = { hasViewChanged: false, hasRepaired: false, hasForgotten: false };

export class TableAnswer implements Answer {
  readonly ranges: readonly IndexRange[];
  readonly summary = undefined;
  readonly #outlet: Outlet;
  readonly #table: string;
  readonly #rows: TableRows;
  /** False for a plain query only if the room has rows of a table that the app lacks. */
  readonly #isWholeRoom: boolean;
  /** The page's rows, without those that are owed. Its offset is Infinity while changes are passed on at once. */
  #sent: Tally;
  /** Set while the same rows are summed up by a new view. */
  #recount: Tally | undefined;
  /** 'claimed': only the page's offset is known, and the digest in `live` will tell. 'doubted': the recount will tell. */
  #copy: 'known' | 'claimed' | 'doubted' | 'differs';
  /**
   * The keys of the page's rows that have changed since, in the order of their last changes. Only these get tombstones
   * under a view, because a stored tombstone does not tell who has seen its row.
   */
  readonly #owed = new Map<string, Position>();
  #owedBytes = 0;
  /** `#sent` counts them as the view shows them now. */
  #dueChildren: DueChildren | undefined;
  /**
   * The stored tombstones behind this offset are sent. Under a view that holds only for the `shownKeys` of a loop that has
   * yet to catch up, and their hidden rows then count as tombstones.
   */
  #tombstonesAfter: number;
  /** Whether the page certainly has the rows of `#sent`. If not, it checks their digest when it has caught up. */
  #isVouchedFor: boolean;
  /** Set while the page is too slow to catch up. */
  #snapshot: TableSnapshot | undefined;
  /** Set while the page catches up, so that a recheck does not begin the lap again. */
  #laps: Laps | undefined;
  /** Set from `doubt` to `open`. What the view reveals meanwhile may be hidden from the user. */
  #isViewOutdated = false;
  /** What has happened since `open`, as far as it can have made the page's rows differ from `#sent`. */
  #inPass = NOTHING_YET;

  constructor(outlet: Outlet, { table, ranges }: Selection, beginning: Beginning) {
    const { after, differs, saved, digest } = beginning;
    const { isViewed, isPlain, wishes, partition, room } = outlet;
    this.ranges = ranges;
    this.#outlet = outlet;
    this.#table = table;
    this.#rows = new TableRows(outlet, table);
    this.#isWholeRoom = isPlain && partition.peek(({ rows }) => rows.hasTableRows(room)) === false;
    const Sums = this.#isWholeRoom ? RoomTally : Tally;
    this.#sent = new Sums(undefined, saved ? Infinity : (after ?? -1), saved ?? { digest });
    if (!isViewed) this.#tombstonesAfter = after ?? partition.nextOffset - 1;
    else this.#tombstonesAfter = outlet.shownKeys ? (after ?? Infinity) : Infinity;
    const needsDigest = isViewed || (wishes.changes !== false && !this.#isWholeRoom);
    if (differs) this.#copy = 'differs';
    else if (digest !== undefined && wishes.differs === undefined) this.#copy = 'doubted';
    else this.#copy = after !== undefined && needsDigest ? 'claimed' : 'known';
    this.#isVouchedFor = after === undefined || digest !== undefined;
  }

  get hasWork(): boolean {
    return this.#sent.upTo < Infinity;
  }

  get bytes(): number {
    const whileBehind = (this.#dueChildren?.bytes ?? 0) + (this.#snapshot?.bytes ?? 0);
    return this.#rows.bytes + this.#owedBytes + whileBehind;
  }

  get digest(): number {
    if (this.#isWholeRoom) return this.#entryOfRoom?.digest ?? EMPTY_DIGEST;
    return this.#outlet.wishes.views ? this.#sent.digest : this.#sent.plainDigest;
  }

  get pastRows(): PastRows | undefined {
    return this.#snapshot?.rows;
  }

  open(view: View): void {
    this.#isViewOutdated = false;
    this.#sent.view ??= view;
    // A repair asks the view about each row a second time, and may get another answer than `#sent` has got.
    const { hasViewChanged, hasRepaired, hasForgotten } = this.#inPass;
    if (hasForgotten || (hasViewChanged && hasRepaired)) this.#copy = 'differs';
    this.#inPass = NOTHING_YET;
    if (this.#copy !== 'known' && !this.#isWholeRoom) this.#recount = new Tally(view, -1);
  }

  doubt(): void {
    this.#isViewOutdated = true;
    this.#stopAt(this.#outlet.partition.nextOffset);
    if (this.#copy === 'known') this.#copy = 'doubted';
  }

  onViewChange(): void {
    this.#outlet.history?.clear();
    this.#inPass = { ...this.#inPass, hasViewChanged: true };
  }

  forget(): void {
    this.#inPass = { ...this.#inPass, hasForgotten: true };
  }

  apply(change: RowChange): void {
    if (change.isOfParent) return this.#applyOfParent(change);
    const { key, before, after } = change;
    const outlet = this.#outlet;
    const sent = this.#sent;
    if (!outlet.maySend) this.#stopAt(after?.offset ?? outlet.partition.nextOffset);
    this.#recount?.add(before, -1);
    const isKept = this.#snapshot !== undefined && this.#keepForSnapshot(this.#snapshot, change);
    const isUnsent = this.#snapshot?.withheldKeys.has(key) || this.#dueChildren?.isNew(key);
    const had = (sent.add(before, -1) !== undefined && !isUnsent) || this.#settle(key) || isKept;
    const row = sent.add(after, 1);
    if (row) return this.#send([row]);
    if (after && !outlet.isViewed) return outlet.send(this.hasWork ? [] : [after]);
    if (!had || (after === undefined && outlet.wishes.changes === false)) return;
    if (this.#copy === 'claimed' && outlet.history) {
      // The loop may have had another view, and so never have seen this key. Its digest will tell.
      this.#isVouchedFor = false;
      return;
    }
    const { offset, timestampMs } = after ?? positionOf(outlet.partition);
    if (!this.hasWork) return this.#send([tombstoneOf(key, { offset, timestampMs })]);
    this.#owed.set(key, { offset, timestampMs });
    this.#owedBytes += bytesOfKey(key);
  }

  hasPresentRow({ key, offset }: LogRecord): boolean {
    if (this.#copy === 'doubted' || this.#copy === 'differs' || this.#snapshot) return false;
    return offset <= this.#sent.upTo && !this.#dueChildren?.has(key!);
  }

  close(): void {
    this.#dropSnapshot();
  }

  async work(tools: Tools): Promise<void> {
    const { isViewed, wishes, partition } = this.#outlet;
    const wantsTotal = !isViewed && !!wishes.changes && this.#sent.upTo < 0;
    const total = await this.#rows.prepare((this.#recount ?? this.#sent).upTo, wantsTotal, tools);
    if (total !== undefined)
      await tools.step(() => (this.#outlet.announce?.(total), 0), this.#isWholeRoom);
    while (this.#recount) await tools.step((store, count) => this.#sumUp(store, count));
    if (this.#copy === 'differs') await this.#repair(tools);
    const laps = (this.#laps ??= new Laps(this.#sent.upTo, partition.nextOffset));
    const step = (store: RoomStore, count: number): number => {
      const cost = this.#catchUp(store, count);
      if (tools.snapshots) this.#useSnapshots(store, laps, tools.snapshots);
      else if (this.hasWork && laps.isLosing(this.#sent.upTo, partition.nextOffset)) {
        laps.begin(this.#sent.upTo, partition.nextOffset);
        tools.onLap?.();
      }
      return cost;
    };
    while (this.hasWork) {
      const snapshot = this.#snapshot;
      if (snapshot)
        await snapshot.rows.fetch(tools.snapshots!.read, !snapshot.includes(this.#sent.upTo + 1));
      await tools.step(step, this.#isWholeRoom);
    }
  }

  save(): SavedAnswer {
    const { count, digest, plainDigest } = this.#sent;
    return { count, digest, plainDigest };
  }

  /** Undefined only if the store has failed, which disconnects its pages. */
  get #entryOfRoom(): Room | undefined {
    const { partition, room } = this.#outlet;
    return partition.peek(({ rooms }) => rooms.get(room));
  }

  /** Takes records in the order of the log, which `#sent` has counted. */
  #send(records: readonly LogRecord[]): void {
    const { history, shownKeys } = this.#outlet;
    this.#outlet.send(records);
    if (shownKeys) for (const record of records) shownKeys.note(record);
    if (!history || records.length === 0 || this.#inPass.hasViewChanged) return;
    if (this.#isVouchedFor && this.#owed.size === 0)
      history.add(records.at(-1)!.offset, this.#sent.digest);
  }

  /** A parent has shown or hidden a row, which stays at its offset. */
  #applyOfParent(change: RowChange): void {
    const { key, before, after } = change;
    const outlet = this.#outlet;
    const sent = this.#sent;
    if (!outlet.maySend) this.#stopAt(outlet.partition.nextOffset);
    // A position no longer tells which rows a loop has.
    outlet.history?.clear();
    this.#recount?.add(before, -1);
    this.#recount?.add(after, 1);
    if (this.#isViewOutdated && isShownAlike(sent.view!, change)) return;
    const wasShown = sent.add(before, -1);
    const shown = sent.add(after, 1);
    if (this.#snapshot?.includes(after!.offset))
      return this.#withhold(this.#snapshot, key, wasShown);
    if (after!.offset > sent.upTo) return;
    if (!this.hasWork)
      return outlet.send([shown ?? tombstoneOf(key, positionOf(outlet.partition))]);
    const due = (this.#dueChildren ??= new DueChildren());
    due.add(key, !this.#isViewOutdated || (wasShown !== undefined && !due.has(key)));
  }

  /** `counted` is the row as `#sent` has counted it so far. */
  #withhold(snapshot: TableSnapshot, key: string, counted: LogRecord | undefined): void {
    if (snapshot.withheldKeys.has(key)) return;
    snapshot.withhold(key);
    if (counted === undefined) return;
    snapshot.toggle(counted);
    (this.#dueChildren ??= new DueChildren()).add(key, true);
  }

  #dropSnapshot(): void {
    const snapshot = this.#snapshot;
    if (snapshot === undefined) return;
    snapshot.close();
    this.#snapshot = undefined;
    for (const key of snapshot.withheldKeys)
      (this.#dueChildren ??= new DueChildren()).add(key, false);
  }

  /** To be called before a change is applied. Returns whether the snapshot has the row that it replaces. */
  #keepForSnapshot(snapshot: TableSnapshot, { key, before, after }: RowChange): boolean {
    const { upTo, view } = this.#sent;
    if (after === undefined) {
      // Retention has taken the row from the log, too.
      this.#dropSnapshot();
      return false;
    }
    const isIncluded =
      before && snapshot.includes(before.offset) && !snapshot.withheldKeys.has(key);
    const shown = isIncluded ? view!(before) : undefined;
    if (shown) {
      const isAhead = shown.offset > upTo;
      if (isAhead) this.#countFor(snapshot, [shown]);
      snapshot.keep(before!, shown, isAhead || this.#dueChildren?.delete(key) === true);
      return true;
    }
    const owed = this.#owed.get(key);
    if (owed && snapshot.includes(owed.offset)) snapshot.keepTombstone(tombstoneOf(key, owed));
    return false;
  }

  /** Follows each step of catching up. It shows a snapshot that has been sent, and takes one if the page is too slow. */
  #useSnapshots(store: RoomStore, laps: Laps, tools: SnapshotTools): void {
    const { partition, room } = this.#outlet;
    const { upTo } = this.#sent;
    const snapshot = this.#snapshot;
    const isSent = snapshot?.isSentAt(upTo) && this.#dueChildren?.isEmpty !== false;
    if (snapshot && !isSent && this.hasWork) return;
    this.#dropSnapshot();
    if (!this.hasWork) return;
    if (snapshot) tools.show(snapshot);
    if (!laps.isLosing(upTo, partition.nextOffset) && !this.#dueChildren?.isLosing) return;
    if (partition.router.rounds.isOpen(room)) return;
    laps.begin(upTo, partition.nextOffset);
    const isDue = (offset: number): boolean =>
      offset > Math.max(this.#sent.upTo, this.#tombstonesAfter);
    this.#snapshot = new TableSnapshot(this.#outlet, tools, store, this.digest, isDue);
  }

  /** A snapshot also keeps the replaced tombstones of the room's other tables. */
  #isOfTable({ key }: LogRecord): boolean {
    return tableOfKey(key) === this.#table && (this.#outlet.isPlain || keyInTable(key!) !== '');
  }

  /** The snapshot of a whole room begins with the digest of all its rows. */
  #countFor(snapshot: TableSnapshot, rows: readonly LogRecord[]): void {
    if (!this.#isWholeRoom) for (const row of rows) snapshot.toggle(row);
  }

  #stopAt(offset: number): void {
    if (!this.hasWork) this.#sent.upTo = offset - 1;
  }

  /** Returns whether the key was owed. */
  #settle(key: string): boolean {
    if (!this.#owed.delete(key)) return false;
    this.#owedBytes -= bytesOfKey(key);
    return true;
  }

  #sumUp(store: RoomStore, count: number): number {
    const [recount, sent] = [this.#recount!, this.#sent];
    const step = this.#rows.read(store, { after: recount.upTo, before: sent.upTo + 1 }, { count });
    recount.upTo = step.reached;
    for (const row of step.records) {
      const shown = recount.add(row, 1);
      // Another server may have sent it.
      if (shown) this.#outlet.shownKeys?.note(shown);
    }
    if (recount.upTo < sent.upTo) return step.scanned;
    if (recount.digest !== sent.digest) this.#isVouchedFor = false;
    if (this.#copy === 'doubted' && recount.digest !== sent.digest) this.#copy = 'differs';
    else if (this.#copy !== 'differs') this.#copy = 'known';
    [this.#sent, this.#recount] = [recount, undefined];
    // The recount has not seen the replaced rows, and a repair takes them from the page.
    if (this.#copy === 'differs') this.#dropSnapshot();
    else this.#snapshot?.rows.doubt();
    return step.scanned;
  }

  async #repair({ step, compare }: Tools): Promise<void> {
    const { upTo, view } = this.#sent;
    // The room's count includes the rows behind `upTo`, which only makes the ranges a little wider.
    const rows = this.#isWholeRoom ? (this.#entryOfRoom?.rows ?? 0) : this.#sent.count;
    this.#isVouchedFor = false;
    this.#inPass = { ...this.#inPass, hasRepaired: true };
    const read = async ({ from, to }: Range, take: (rows: LogRecord[]) => void): Promise<void> => {
      for (let after = from - 1; after + 1 < to;)
        await step((store, count) => {
          const { records, reached, scanned } = this.#rows.read(
            store,
            { after, before: to },
            { count },
          );
          take(records.flatMap((row) => view!(row) ?? []));
          after = reached;
          return scanned;
        });
    };
    await compare({
      all: { from: 0, to: upTo + 1, rows },
      scan: (range, visit) =>
        read(range, (shown) => {
          for (const row of shown) visit({ offset: row.offset, timestampMs: digestTimeOf(row) });
        }),
      replace: async (ranges) => {
        for (const range of ranges) await read(range, (shown) => this.#outlet.send(shown));
      },
    });
  }

  #catchUp(store: RoomStore, count: number): number {
    this.#copy = 'known';
    const sent = this.#sent;
    const { partition } = this.#outlet;
    if (this.#snapshot?.rows.isBroken) this.#dropSnapshot();
    const snapshot = this.#snapshot;
    const view: View = (row) =>
      snapshot?.withheldKeys.has(row.key!) ? undefined : sent.view!(row);
    const children = this.#dueChildren?.send(store, this.#outlet, view, sent.upTo, count);
    if (this.#dueChildren?.isEmpty === false) return children!;
    // A due child that has been replaced lies in front of `upTo`.
    const end = snapshot ? Math.max(snapshot.readableTo, sent.upTo + 1) : partition.nextOffset;
    const range = { after: Math.max(sent.upTo, this.#tombstonesAfter), before: end };
    const deleted =
      range.after + 1 < end
        ? this.#rows.read(store, range, { count, ofTombstones: true })
        : { records: [], reached: end - 1, scanned: 0 };
    const step = this.#rows.read(
      store,
      { after: sent.upTo, before: deleted.reached + 1 },
      { count },
    );
    sent.upTo = step.reached + 1 < partition.nextOffset ? step.reached : Infinity;
    const records: LogRecord[] = [];
    const absent = deleted.records.filter(({ offset }) => offset <= step.reached);
    for (const row of step.records) {
      const shown = sent.add(row, 1);
      if (shown && !snapshot?.withheldKeys.has(row.key!)) records.push(shown);
      else if (row.offset > this.#tombstonesAfter) absent.push(row);
    }
    const rowCount = records.length;
    if (snapshot) this.#countFor(snapshot, records);
    if (this.#owed.size > 0) for (const { key } of records) this.#settle(key!);
    records.push(...this.#tombstonesFor(absent));
    for (const [key, position] of this.#owed) {
      if (position.offset > step.reached) break;
      records.push(tombstoneOf(key, position));
      this.#settle(key);
    }
    const replaced = snapshot?.take(sent.view!, step.reached);
    for (const record of replaced?.records ?? []) if (this.#isOfTable(record)) records.push(record);
    if (!this.hasWork) {
      this.#rows.release();
      this.#laps = undefined;
    }
    if (!this.hasWork && this.#outlet.isViewed) this.#tombstonesAfter = Infinity;
    if (records.length > rowCount) records.sort((one, other) => one.offset - other.offset);
    this.#send(records);
    this.#isVouchedFor ||= !this.hasWork;
    return step.scanned + deleted.scanned + (replaced?.count ?? 0) + (children ?? 0);
  }

  /** Takes stored tombstones and hidden rows that lie behind `#tombstonesAfter`. */
  #tombstonesFor(absent: readonly LogRecord[]): readonly LogRecord[] {
    const { isViewed, shownKeys } = this.#outlet;
    if (!isViewed) return absent;
    return absent
      .filter(({ key }) => !this.#owed.has(key!) && shownKeys!.mayHave(key!, this.#tombstonesAfter))
      .map(({ key, offset, timestampMs }) => tombstoneOf(key!, { offset, timestampMs }));
  }
}
