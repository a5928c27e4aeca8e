/**
 * Knows which rows a page has in its answers of one topic and room, so that another answer can send a reference in place of such
 * a row (wire/references.ts). Only an answer that is about to send a row asks here, so a reference tells no more than the row
 * would. The page checks each reference, and a wrong one costs it a new `follow`.
 *
 * A row can be in two answers only if one of them is a window. So this exists only while the page has a window.
 */
import { tableOfKey } from '../../../queries/tables.ts';
import { EMPTY_DIGEST, digestTimeOf, toggleRow } from '../../../records/digest.ts';
import type { Position } from '../../../records/room-record.ts';
import { encodeRecord } from '../../../wire/records.ts';
import { referenceTo } from '../../../wire/references.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { SmallMap } from '../../small-map.ts';
import type { RoomAccess, SentRecord, TableLender } from '../recipient.ts';

/** The request that sends or lends. */
interface Place {
  readonly id: number;
  readonly membership: RoomAccess;
  readonly partition: FollowedPartition;
}

/** A version of a row as it is shown. Its time is a result of `digestTimeOf`. */
type Version = Position;

interface WindowLender {
  readonly id: number;
  /** What the page has of the window, by key. */
  readonly rows: ReadonlyMap<string, Version>;
}

/** How a window keeps `SharedRows` up to date. */
export interface Lending {
  /** To be called for each change of the window's rows. */
  onChange(before: Version | undefined, after: Version | undefined): void;
  end(): void;
}

const byMembership = /*@__PURE__*/ new WeakMap<
  RoomAccess,
  SmallMap<FollowedPartition, SharedRows>
>();

/** It is signed, because a `Map` needs no object for such a key. */
const digestOf = ({ offset, timestampMs }: Version): number =>
  toggleRow(EMPTY_DIGEST, offset, timestampMs) | 0;

const isSame = (one: Version | undefined, other: Version | undefined): boolean =>
  one?.offset === other?.offset && one?.timestampMs === other?.timestampMs;

export class SharedRows {
  readonly #windows = new SmallMap<WindowLender, WindowLender>();
  /** By the name of the table. */
  readonly #tables = new SmallMap<string, TableLender>();
  /**
   * The windows that have a version, by its digest. It is built when an answer first looks for a row in another one's window.
   * `COSTS.windowRow` covers its memory.
   */
  #holders: Map<number, WindowLender | Set<WindowLender>> | undefined;

  static find({ membership, partition }: Place): SharedRows | undefined {
    return byMembership.get(membership)?.get(partition);
  }

  static lendWindow(place: Place, rows: WindowLender['rows']): Lending {
    const { id, membership, partition } = place;
    const shared = SharedRows.find(place) ?? new SharedRows(place);
    const window = { id, rows };
    shared.#windows.set(window, window);
    return {
      onChange(before, after) {
        if (shared.#holders === undefined || isSame(before, after)) return;
        if (before) shared.#removeHolder(before, window);
        if (after) shared.#addHolder(after, window);
      },
      end() {
        shared.#removeWindow(window);
        if (shared.#windows.size === 0) byMembership.get(membership)!.delete(partition);
      },
    };
  }

  private constructor({ membership, partition }: Place) {
    if (!byMembership.has(membership)) byMembership.set(membership, new SmallMap());
    byMembership.get(membership)!.set(partition, this);
    for (const request of membership.requests.values()) {
      const lender = request.asTableLender?.();
      if (lender?.partition === partition) this.addTable(lender);
    }
  }

  addTable(lender: TableLender | undefined): void {
    if (lender) this.#tables.set(lender.table, lender);
  }

  removeTable(lender: TableLender | undefined): void {
    if (lender && this.#tables.get(lender.table)?.id === lender.id)
      this.#tables.delete(lender.table);
  }

  /**
   * Takes the records that the request `id` is about to send, and replaces the rows that the page has. `mayAskTable` is only for
   * a window that sends present versions, because a whole table knows only how far it has sent those.
   */
  withReferences(
    id: number,
    records: readonly LogRecord[],
    mayAskTable: boolean,
  ): readonly SentRecord[] {
    const hasOtherWindow = this.#windows.size > 1 || this.#windows.values()[0]!.id !== id;
    if (!hasOtherWindow && !(mayAskTable && this.#tables.size > 0)) return records;
    return records.map((record) => {
      // Tombstones, blank records and summaries are short, and belong to one answer.
      if (record.value === null || record.offset < 0) return record;
      const lender =
        (hasOtherWindow ? this.#windowWith(record, id) : undefined) ??
        (mayAskTable ? this.#tableWith(record) : undefined);
      if (lender === undefined) return record;
      const { offset, writer, sequence } = record;
      return { offset, writer, sequence, encoded: encodeRecord(referenceTo(record, lender.id)) };
    });
  }

  #tableWith(row: LogRecord): TableLender | undefined {
    const lender = this.#tables.get(tableOfKey(row.key));
    return lender?.hasPresentRow(row) ? lender : undefined;
  }

  #windowWith(row: LogRecord, borrowerId: number): WindowLender | undefined {
    if (this.#holders === undefined) {
      this.#holders = new Map();
      for (const window of this.#windows.values())
        for (const version of window.rows.values()) this.#addHolder(version, window);
    }
    const version = { offset: row.offset, timestampMs: digestTimeOf(row) };
    const holders = this.#holders.get(digestOf(version));
    if (holders === undefined) return undefined;
    // The first or the second one fits, unless another row has the same digest.
    for (const window of holders instanceof Set ? holders : [holders])
      if (window.id !== borrowerId && isSame(window.rows.get(row.key!), version)) return window;
    return undefined;
  }

  #removeWindow(window: WindowLender): void {
    this.#windows.delete(window);
    if (this.#windows.size <= 1) this.#holders = undefined;
    if (this.#holders === undefined) return;
    for (const version of window.rows.values()) this.#removeHolder(version, window);
  }

  #addHolder(version: Version, window: WindowLender): void {
    const digest = digestOf(version);
    const holders = this.#holders!.get(digest);
    if (holders instanceof Set) holders.add(window);
    else this.#holders!.set(digest, holders ? new Set([holders, window]) : window);
  }

  #removeHolder(version: Version, window: WindowLender): void {
    const digest = digestOf(version);
    const holders = this.#holders!.get(digest);
    if (holders === window) this.#holders!.delete(digest);
    if (!(holders instanceof Set)) return;
    holders.delete(window);
    if (holders.size > 1) return;
    const [last] = holders;
    if (last) this.#holders!.set(digest, last);
    else this.#holders!.delete(digest);
  }
}
