/** Knows which rows of a relation a page has and which it should have, and sends the difference. */
import { digestTimeOf } from '../../../../records/digest.ts';
import type { Position } from '../../../../records/room-record.ts';
import { SCAN_BYTES } from '../../../../store/engine/port.ts';
import type { RoomStore } from '../../../../store/state/room-store.ts';
import type { View } from '../../../admission/views.ts';
import { LogRecord } from '../../../log/log-record.ts';
import { COSTS } from '../../../users/accounts.ts';
import type { Beginning, Outlet, Tools } from '../answer.ts';
import { positionOf, tombstoneOf } from '../made-records.ts';
import { digestOfRows, lackedRows, seemsToHave } from '../settled-rows.ts';
import type { Lending } from '../shared-rows.ts';

interface Version extends Position {
  readonly key: string;
}

export class RelatedCopy {
  /** Set until `#sent` has what the page has. */
  unsettled: Beginning | undefined;
  readonly #outlet: Outlet;
  readonly #wanted = new Map<string, Version>();
  readonly #sent = new Map<string, Version>();
  /** The keys in which the page differs. */
  readonly #due = new Set<string>();
  /** Their rows, as far as they have come since the last `send`. */
  readonly #atHand = new Map<string, LogRecord>();
  #bytesAtHand = 0;
  #lending: Lending | undefined;

  constructor(outlet: Outlet, unsettled: Beginning | undefined) {
    this.#outlet = outlet;
    this.unsettled = unsettled;
    this.#lending = outlet.lend?.(this.#sent);
  }

  get bytes(): number {
    return COSTS.windowRow * this.#sent.size;
  }

  get digest(): number {
    return digestOfRows([...this.#wanted.values()]);
  }

  get differs(): boolean {
    return this.#due.size > 0;
  }

  /** Whether it takes further rows before the next `send`. */
  get hasRoom(): boolean {
    return this.#outlet.maySend && this.#bytesAtHand < SCAN_BYTES;
  }

  /** `send` must follow in the same turn. */
  want(key: string, row: LogRecord | undefined): void {
    if (row) this.#wanted.set(key, { key, offset: row.offset, timestampMs: digestTimeOf(row) });
    else this.#wanted.delete(key);
    this.#note(key);
    if (!row || !this.#due.has(key)) return;
    this.#atHand.set(key, row);
    this.#bytesAtHand += row.sizeBytes;
  }

  wantNothing(): void {
    for (const key of this.#wanted.keys()) this.want(key, undefined);
  }

  /** Tombstones wait until the answer `isWhole`, because the rest of a scan may find a row again that seems to have left. */
  send(isWhole: boolean): void {
    const outlet = this.#outlet;
    const records: LogRecord[] = [...this.#atHand.values()];
    let bytes = this.#bytesAtHand;
    this.#atHand.clear();
    this.#bytesAtHand = 0;
    if (!outlet.maySend) return;
    for (const key of isWhole ? this.#due : []) {
      if (bytes >= SCAN_BYTES) break;
      if (this.#wanted.has(key)) continue;
      records.push(tombstoneOf(key, positionOf(outlet.partition)));
      bytes += records.at(-1)!.sizeBytes;
    }
    for (const { key } of records) {
      this.#setSent(key!, this.#wanted.get(key!));
      this.#due.delete(key!);
    }
    outlet.send(records);
  }

  /** Takes the rows that the page lacks from the store. Returns how many it has read. */
  readDue({ rows }: RoomStore, view: View, count: number): number {
    const { room } = this.#outlet;
    let read = 0;
    for (const key of [...this.#due]) {
      if (read >= count || !this.hasRoom) break;
      if (!this.#wanted.has(key) || this.#atHand.has(key)) continue;
      const row = rows.get(room, key);
      // A view that looks at more than its arguments may answer otherwise by now.
      this.want(key, row && view(new LogRecord({ room, row })));
      read++;
    }
    return read;
  }

  async settle({ compare }: Tools): Promise<void> {
    const rows = [...this.#wanted.values()].sort((one, other) => one.offset - other.offset);
    let lacked: ReadonlySet<Version> | undefined;
    if (!seemsToHave(rows, this.unsettled!)) {
      this.unsettled = { differs: true };
      lacked = await lackedRows(rows, compare);
    }
    this.unsettled = undefined;
    for (const row of rows) if (!lacked?.has(row)) this.#setSent(row.key, row);
    for (const { key } of [...rows, ...this.#wanted.values()]) this.#note(key);
  }

  /** As in `Answer`. */
  forget(offsets: readonly number[]): void {
    const forgotten = new Set(offsets);
    for (const { key, offset } of this.#sent.values()) {
      if (!forgotten.has(offset)) continue;
      this.#setSent(key, undefined);
      this.#note(key);
    }
  }

  close(): void {
    this.#lending?.end();
    this.#lending = undefined;
  }

  #note(key: string): void {
    if (this.unsettled) return;
    const wanted = this.#wanted.get(key);
    const sent = this.#sent.get(key);
    this.#atHand.delete(key);
    if (wanted?.offset === sent?.offset && wanted?.timestampMs === sent?.timestampMs)
      this.#due.delete(key);
    else this.#due.add(key);
  }

  #setSent(key: string, version: Version | undefined): void {
    this.#lending?.onChange(this.#sent.get(key), version);
    if (version) this.#sent.set(key, version);
    else this.#sent.delete(key);
  }
}
