/** The first rows of a selection. It knows their places, and that of one more, but holds no values. */
import { edgeBehind } from '../../../queries/cut-keys.ts';
import { TEXT_GOES_ON } from '../../../queries/index-key.ts';
import { countInFront } from '../../../queries/ranges.ts';
import type { IndexRange, Selection } from '../../../queries/selection.ts';
import type { Summary } from '../../../queries/virtual-topic.ts';
import { digestTimeOf } from '../../../records/digest.ts';
import { SCAN_BYTES } from '../../../store/engine/port.ts';
import type { RoomStore } from '../../../store/state/room-store.ts';
import type { View } from '../../admission/views.ts';
import type { IndexCursor, Viewer } from '../../log/index-cursor.ts';
import { LogRecord } from '../../log/log-record.ts';
import { ParkedEdge } from '../../log/parked-edge.ts';
import { COSTS } from '../../users/accounts.ts';
import type { SavedAnswer } from '../saved-request.ts';
import {
  SHOW_ALL,
  cursorOf,
  viewerOf,
  type Answer,
  type Beginning,
  type Outlet,
  type RowChange,
  type SnapshotTools,
  type Tools,
} from './answer.ts';
import { CHARACTERS_PER_ROW, KEPT_LENGTH, LONG_CHARACTERS_MAX, copyOf } from './long-keys.ts';
import { positionOf, summaryUpTo, tombstoneOf } from './made-records.ts';
import type { PastRows } from './past-rows.ts';
import { digestOfRows, lackedRows, seemsToHave } from './settled-rows.ts';
import type { Lending } from './shared-rows.ts';
import { WindowSnapshot, type Place } from './window-snapshot.ts';

const excessOf = ({ indexKey }: Place): number =>
  indexKey.length > KEPT_LENGTH && indexKey.includes(TEXT_GOES_ON)
    ? indexKey.length - KEPT_LENGTH
    : 0;

/** Each of the two maps pays for half of a row. */
const bytesOf = (place: Place | undefined): number =>
  place ? COSTS.windowRow + place.key.length + place.indexKey.length : 0;

export class WindowAnswer implements Answer {
  readonly #outlet: Outlet;
  readonly #selection: Selection;
  /** All rows that the cursor has passed, in their order. */
  readonly #places: Place[] = [];
  readonly #byKey = new Map<string, Place>();
  readonly #sent = new Map<string, Place>();
  /** Set while the page's other answers may refer to the rows in `#sent`. */
  #lending: Lending | undefined;
  /** The keys in which the page differs. */
  readonly #due = new Set<string>();
  /** Their rows, as far as they have come since the last `flush`. */
  #atHand: Map<string, LogRecord> | undefined;
  #cursor: IndexCursor;
  #viewer: Viewer | undefined;
  /** Set until `#sent` has what the page has. */
  #unsettled: Beginning | undefined;
  /** After a suspension it reads its rows only when one of them changes. */
  #asleep: SavedAnswer | undefined;
  #placeBytes = 0;
  /** The sum of `excessOf` for `#places`. */
  #longCharacters = 0;
  /** How many of them are shortened. With any, the cursor may be beyond its row, and each change makes it read its rows again. */
  #shortened = 0;
  /** Set between two steps of a scan that has come to a huge index key. The cursor is then beyond that key. */
  #parked: ParkedEdge | undefined;
  /** False after a row has given another index key than the store has, as it does if a migration reads the clock. */
  #mayPark = true;
  /** The price of its steps since its work has begun. */
  #scanned = 0;
  /** How many records it has sent since the page fell behind, or since its last snapshot. Undefined while the page keeps up. */
  #sentCount: number | undefined;
  /** Set while the page is too slow to catch up. Nothing else is sent meanwhile. */
  #snapshot: WindowSnapshot | undefined;

  constructor(outlet: Outlet, selection: Selection, beginning: Beginning) {
    const { after, saved } = beginning;
    this.#outlet = outlet;
    this.#selection = selection;
    this.#cursor = cursorOf(outlet, selection);
    this.#lending = outlet.lend?.(this.#sent);
    this.#asleep = saved;
    if (saved || after !== undefined) this.#unsettled = beginning;
    if (saved) this.#cursor.moveTo(this.#shortEdge(saved.edge));
  }

  get ranges(): readonly IndexRange[] {
    return this.#cursor.ranges;
  }

  get bytes(): number {
    const edgeBytes = this.#hasHugeEdge ? 2 * this.#cursor.edge!.length : 0;
    return this.#placeBytes + edgeBytes + this.#cursor.bytes + (this.#snapshot?.bytes ?? 0);
  }

  get isWasteful(): boolean {
    return this.#cursor.isWasteful;
  }

  get hasWork(): boolean {
    if (this.#snapshot) return true;
    return !this.#asleep && (this.#lacksRows || !!this.#unsettled || this.#due.size > 0);
  }

  get digest(): number {
    return digestOfRows(this.#rows());
  }

  get summary(): Summary | undefined {
    if (this.#asleep) return undefined;
    return summaryUpTo(this.lastPlace, this.#selection.isDescending);
  }

  /** The last row, if more follow. */
  get lastPlace(): Place | undefined {
    return this.#next && this.#places.at(-2);
  }

  get pastRows(): PastRows | undefined {
    return this.#snapshot?.rows;
  }

  open(view: View): void {
    this.#viewer = viewerOf(this.#outlet, this.#selection, view);
  }

  hasOnlyHiddenPartOf(row: LogRecord): boolean {
    return this.#viewer !== undefined && this.#cursor.missesPartOf(row, this.#viewer);
  }

  doubt(): void {
    this.#snapshot?.rows.doubt();
    this.#cursor = cursorOf(this.#outlet, this.#selection);
    this.#asleep = undefined;
    this.#parked = undefined;
    while (this.#places.length > 0) this.#remove(this.#places.at(-1)!.key);
  }

  forget(offsets: readonly number[]): void {
    const forgotten = new Set(offsets);
    for (const { key, offset } of this.#sent.values()) {
      if (!forgotten.has(offset)) continue;
      this.#set(this.#sent, key, undefined);
      this.#note(key);
    }
  }

  apply({ key, after, to }: RowChange): void {
    if (this.#asleep) return this.doubt();
    const placed = this.#cursor.find(after, to, this.#viewer);
    if (!placed) this.#drop(key);
    else if (this.#shortened > 0 || this.#parked) this.doubt();
    else this.#put(placed.indexKey, placed.row);
  }

  flush(): void {
    const [outlet, atHand] = [this.#outlet, this.#atHand];
    this.#atHand = undefined;
    if (this.#due.size === 0 || !outlet.maySend || this.#snapshot) return;
    // A snapshot needs the whole scan. If that waited for the page, each recheck would begin it again.
    if (this.#lacksRows && this.#isLosing) return;
    const records: LogRecord[] = [];
    let bytes = 0;
    // The rest of a scan may find a row again that seems to have left.
    for (const key of this.#lacksRows ? (atHand?.keys() ?? []) : this.#due) {
      const [place, row] = [this.#wanted(key), atHand?.get(key)];
      if (bytes >= SCAN_BYTES) break;
      if (place && !row) continue;
      const record = row ?? tombstoneOf(key, positionOf(outlet.partition));
      records.push(record);
      bytes += record.sizeBytes;
      this.#set(this.#sent, key, place);
      this.#due.delete(key);
    }
    if (this.#sentCount !== undefined) this.#sentCount += records.length;
    if (!this.hasWork) this.#scanned = 0;
    outlet.send(records);
  }

  /** For an owner of many windows. It then keeps no long index key at all. */
  condense(): void {
    if (this.#longCharacters === 0 || this.#lacksRows) return;
    this.#shorten();
    this.#cursor.moveTo(this.#next?.indexKey);
  }

  close(): void {
    this.#lending?.end();
    this.#lending = undefined;
  }

  async work(tools: Tools): Promise<void> {
    this.#sentCount ??= 0;
    this.#scanned = 0;
    while (this.hasWork)
      if (this.#snapshot) await this.#sendPartOf(this.#snapshot, tools);
      else if (this.#unsettled && !this.#lacksRows) await this.#settle(this.#unsettled, tools);
      else
        await tools.step((store, count) => {
          const cost = this.scan(store, count);
          this.flush();
          if (tools.snapshots) this.#takeSnapshotIfLosing(store, tools.snapshots);
          return cost;
        });
    this.#sentCount = undefined;
  }

  /** One step of `work`. `flush` must follow. */
  scan(store: RoomStore, count: number): number {
    // The steps grow while a view hides what they find.
    const wanted = this.#selection.limit + 1 - this.#places.length + this.#scanned;
    const cost = this.#lacksRows
      ? this.#scan(store, Math.min(count, wanted))
      : this.#readDue(store, count);
    this.#scanned += cost;
    return cost;
  }

  save(): SavedAnswer {
    return this.#asleep ?? { digest: this.digest, edge: this.#shortEdge(this.#cursor.edge) };
  }

  /** While it sleeps, it may hear of more changes than it needs. */
  #shortEdge(edge: string | undefined): string | undefined {
    return edge && edgeBehind(edge, this.#selection.isDescending);
  }

  /** The row behind the window. */
  get #next(): Place | undefined {
    return this.#places[this.#selection.limit];
  }

  get #lacksRows(): boolean {
    return !this.#cursor.isAll && this.#next === undefined;
  }

  /** A page that has been sent twice the whole window and still lacks rows does not gain on the writes. */
  get #isLosing(): boolean {
    return (this.#sentCount ?? 0) > 2 * Math.max(this.#places.length, this.#sent.size);
  }

  #rows(): Place[] {
    return this.#places.slice(0, this.#selection.limit);
  }

  #wanted(key: string): Place | undefined {
    const place = this.#byKey.get(key);
    return place === this.#next ? undefined : place;
  }

  #scan(store: RoomStore, count: number): number {
    const wasParked = this.#parked !== undefined;
    if (this.#parked) this.#unpark(store, this.#parked);
    const resumeCost = wasParked ? 1 + (this.#cursor.edge?.length ?? 0) / CHARACTERS_PER_ROW : 0;
    const { rows, cost } = this.#cursor.read(store, count, this.#viewer);
    for (const { indexKey, row } of rows) {
      this.#put(indexKey, row);
      if (this.#next) break;
    }
    if (this.#mayPark && this.#hasHugeEdge) this.#park(store, this.#cursor.edge!);
    return cost + resumeCost;
  }

  get #hasHugeEdge(): boolean {
    return this.#lacksRows && (this.#cursor.edge?.length ?? 0) > LONG_CHARACTERS_MAX;
  }

  #park(store: RoomStore, edge: string): void {
    this.#parked = new ParkedEdge(store, this.#outlet.room, this.#selection.table, edge);
    this.#cursor.moveTo(copyOf(this.#shortEdge(edge)!));
  }

  #unpark(store: RoomStore, parked: ParkedEdge): void {
    const table = this.#outlet.partition.tableOf(this.#selection.table);
    const edge = parked.restore(store, (row) => this.#cursor.placesOf(table, row, this.#viewer));
    this.#parked = undefined;
    if (edge !== undefined) return this.#cursor.moveTo(edge);
    this.#mayPark = parked.hasChanged(store);
    this.doubt();
  }

  #readDue({ rows }: RoomStore, count: number): number {
    const { room } = this.#outlet;
    let [read, bytes] = [0, 0];
    for (const key of [...this.#due].slice(0, count)) {
      const place = this.#wanted(key);
      if (place === undefined || bytes >= SCAN_BYTES) continue;
      const row = rows.get(room, key);
      // A view that looks at more than its arguments may answer otherwise by now.
      const whole = row && new LogRecord({ room, row });
      const shown = whole && this.#viewer ? this.#viewer.view(whole) : whole;
      if (!shown || digestTimeOf(shown) !== place.timestampMs) this.#drop(key);
      else if (this.#shortened === 0) this.#put(place.indexKey, shown);
      else if (shown.offset === place.offset) this.#note(key, shown);
      else this.doubt();
      read++;
      bytes += row?.encoded.length ?? 0;
    }
    return read;
  }

  #takeSnapshotIfLosing(store: RoomStore, tools: SnapshotTools): void {
    const outlet = this.#outlet;
    if (this.#due.size === 0 || !this.#isLosing) return;
    if (this.#lacksRows || this.#unsettled || outlet.partition.router.rounds.isOpen(outlet.room))
      return;
    this.#snapshot = new WindowSnapshot(
      outlet,
      tools,
      store,
      this,
      this.#rows(),
      this.#due,
      this.#selection.isDescending,
    );
    this.#sentCount = 0;
  }

  async #sendPartOf(snapshot: WindowSnapshot, { step, snapshots }: Tools): Promise<void> {
    await snapshot.rows.fetch(snapshots!.read, true);
    await step(() => {
      if (snapshot.isBroken) {
        this.#snapshot = undefined;
        return 0;
      }
      const { absentKeys, records, count } = snapshot.take(this.#viewer?.view ?? SHOW_ALL);
      const tombstones = absentKeys
        .filter((key) => this.#sent.has(key))
        .map((key) => tombstoneOf(key, snapshot.position));
      const part = [...tombstones, ...records];
      for (const { key } of part) {
        this.#set(this.#sent, key!, snapshot.placeOf(key!));
        this.#note(key!);
      }
      this.#outlet.send(part, true);
      if (snapshot.isSent) {
        this.#snapshot = undefined;
        if (this.hasWork) snapshots!.show(snapshot);
      }
      return count + tombstones.length;
    });
  }

  async #settle(beginning: Beginning, { compare }: Tools): Promise<void> {
    const rows = this.#rows().sort((one, other) => one.offset - other.offset);
    let dropped: ReadonlySet<Place> | undefined;
    if (!seemsToHave(rows, beginning)) {
      this.#unsettled = { differs: true };
      dropped = await lackedRows(rows, compare);
    }
    this.#unsettled = undefined;
    for (const place of rows) if (!dropped?.has(place)) this.#set(this.#sent, place.key, place);
    for (const { key } of [...rows, ...this.#places]) this.#note(key);
  }

  #put(indexKey: string, row: LogRecord): void {
    const key = row.key!;
    const place = { key, indexKey, offset: row.offset, timestampMs: digestTimeOf(row) };
    this.#remove(key);
    // Only a scan adds a row to shortened places, and that row comes last.
    this.#places.splice(this.#shortened > 0 ? Infinity : this.#indexOf(place), 0, place);
    this.#set(this.#byKey, key, place);
    if (this.#places.length > this.#selection.limit + 1)
      this.#set(this.#byKey, this.#places.pop()!.key, undefined);
    this.#note(key, row);
    if (this.#longCharacters > LONG_CHARACTERS_MAX) this.#shorten();
    const next = this.#next;
    if (next === undefined) return;
    this.#note(next.key);
    if (next.indexKey !== this.#cursor.edge) this.#cursor.moveTo(next.indexKey);
  }

  #drop(key: string): void {
    if (this.#shortened > 0 && this.#byKey.has(key)) this.doubt();
    else this.#remove(key);
  }

  #remove(key: string): void {
    const [place, next] = [this.#byKey.get(key), this.#next];
    if (place === undefined) return;
    this.#places.splice(
      this.#shortened > 0 ? this.#places.lastIndexOf(place) : this.#indexOf(place),
      1,
    );
    this.#set(this.#byKey, key, undefined);
    this.#note(key);
    if (next) this.#note(next.key);
  }

  #shorten(): void {
    for (const [at, place] of this.#places.entries()) {
      if (excessOf(place) === 0) continue;
      const indexKey = copyOf(edgeBehind(place.indexKey, this.#selection.isDescending));
      this.#places[at] = { ...place, indexKey, isShortened: true };
      this.#set(this.#byKey, place.key, this.#places[at]);
      if (this.#sent.get(place.key) === place) this.#set(this.#sent, place.key, this.#places[at]);
    }
  }

  #indexOf({ indexKey }: Place): number {
    const { isDescending } = this.#selection;
    return countInFront(this.#places, (it) =>
      isDescending ? it.indexKey > indexKey : it.indexKey < indexKey,
    );
  }

  /** To be called when a row has changed, or has entered or left the window. */
  #note(key: string, row?: LogRecord): void {
    if (this.#unsettled) return;
    const [wanted, sent] = [this.#wanted(key), this.#sent.get(key)];
    this.#atHand?.delete(key);
    if (wanted?.offset === sent?.offset && wanted?.timestampMs === sent?.timestampMs) {
      this.#due.delete(key);
      return this.#set(this.#sent, key, wanted);
    }
    this.#due.add(key);
    if (wanted && row) (this.#atHand ??= new Map()).set(key, row);
  }

  #set(map: Map<string, Place>, key: string, place: Place | undefined): void {
    const before = map.get(key);
    this.#placeBytes += bytesOf(place) - bytesOf(before);
    if (map === this.#sent) this.#lending?.onChange(before, place);
    else {
      this.#longCharacters += (place ? excessOf(place) : 0) - (before ? excessOf(before) : 0);
      this.#shortened += Number(!!place?.isShortened) - Number(!!before?.isShortened);
    }
    if (place) map.set(key, place);
    else map.delete(key);
  }
}
