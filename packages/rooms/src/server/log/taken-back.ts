/** Finds the writes of a page whose text was taken back since: its event was edited or removed, or its rows were deleted. */
import type { Position } from '../../records/room-record.ts';
import { withoutReceived } from '../../records/changes.ts';
import { changeIn } from './change-marks.ts';
import { currentEvent } from './current-events.ts';
import type { FollowedPartition } from './followed-partition.ts';
import type { LogRecord } from './log-record.ts';
import { lastReuseOf, newRowsAfter } from './reused-keys.ts';

/** One answer covers so many changes, and ends early after so many records or bytes. */
export const CHANGES_MAX = 100;
const RECORDS_MAX = 2_000;
const EDITED_BYTES_MAX = 256 * 1024;
const READ_RECORDS = 100;

export interface Question {
  readonly room: string;
  /** A result of `writerKeyOf`. */
  readonly writer: string;
  /** As in the message `review`. */
  readonly from: number;
  readonly after?: Position | undefined;
}

/** One step through the changes of a room. The public fields are as in the message `reviewed`. */
export class TakenBack {
  readonly gone = new Set<number>();
  readonly edited: LogRecord[] = [];
  position: Position | undefined;
  hasMore = false;
  /** How many records it has read. */
  cost = 0;
  readonly #partition: FollowedPartition;
  readonly #question: Question;
  readonly #seen = new Set<number>();
  #editedBytes = 0;

  constructor(partition: FollowedPartition, question: Question) {
    this.#partition = partition;
    this.#question = question;
  }

  /** The changes up to the offset `passed` are known to have been looked at. */
  async find(passed = -1): Promise<void> {
    const partition = this.#partition;
    const { room, from, after } = this.#question;
    await partition.sync();
    // After a restore, other changes can have the offsets that the page has passed.
    if (after && (await this.#isInLog(after))) this.position = after;
    const range = { after: Math.max(from, this.position?.offset ?? passed), before: Infinity };
    if (partition.hasRows) return this.#findDeleted(range.after);
    // Erased edits are not in the log, so a step can lack a position to go on from.
    for (const before = this.position; this.position === before;) {
      const offsets = await partition.ask(({ events }) => events.changes(room, range, CHANGES_MAX));
      this.hasMore = offsets.length === CHANGES_MAX;
      for await (const [, mark] of this.#read(offsets)) {
        if (mark === undefined) continue;
        const change = changeIn(mark);
        if (change?.type === 'erased') await this.#ofErasure(mark.offset);
        else if (change) await this.#ofEvent(change.offset);
        if (this.#endsAt(mark)) return;
      }
      if (!this.hasMore) return;
      range.after = offsets.at(-1)!;
    }
  }

  /** A deletion is known by its tombstone, or by the new row that has taken its key. */
  async #findDeleted(passed: number): Promise<void> {
    const { room } = this.#question;
    const options = { count: CHANGES_MAX, ofTombstones: true };
    // Erased rows are not in the log, so a step can lack a position to go on from.
    for (let after = passed, before = this.position; this.position === before;) {
      const range = { after, before: Infinity };
      const { rows, isAll, newRows } = await this.#partition.ask((store) => ({
        ...store.rows.between(room, range, options),
        newRows: newRowsAfter(store, room, range.after, CHANGES_MAX),
      }));
      const last = Math.min(
        isAll ? Infinity : rows.at(-1)!.record.offset,
        newRows[CHANGES_MAX - 1] ?? Infinity,
      );
      this.hasMore = last < Infinity;
      const signs = rows.map(({ record }) => record);
      for await (const [, row] of this.#read(newRows)) if (row !== undefined) signs.push(row);
      for (const sign of signs.sort((one, other) => one.offset - other.offset)) {
        if (sign.offset > last) break;
        await this.#ofRow(sign.key!, sign.offset);
        if (this.#endsAt(sign)) return;
      }
      if (!this.hasMore) return;
      after = last;
    }
  }

  async #isInLog({ offset, timestampMs }: Position): Promise<boolean> {
    const { room } = this.#question;
    const [newRow] = await this.#partition.ask((it) => newRowsAfter(it, room, offset - 1, 1));
    if (newRow === offset)
      return (await this.#partition.recordAt(offset))?.timestampMs === timestampMs;
    return this.#partition.ask(({ events, rows }) => {
      if (!this.#partition.hasRows) return events.has(room, offset, timestampMs);
      const range = { after: offset - 1, before: offset + 1 };
      const [row] = rows.between(room, range, { count: 1, ofTombstones: true }).rows;
      return row?.record.timestampMs === timestampMs;
    });
  }

  #endsAt({ offset, timestampMs }: Position): boolean {
    this.position = { offset, timestampMs };
    const isFull = this.cost > RECORDS_MAX || this.#editedBytes > EDITED_BYTES_MAX;
    this.hasMore ||= isFull;
    return isFull;
  }

  /** An edited event stays, with its present value, because its last edit needs it after a restore. */
  async #ofEvent(event: number): Promise<void> {
    const { room, from } = this.#question;
    if (this.#seen.has(event)) return;
    this.#seen.add(event);
    const offsets = await this.#versionsOf(String(event));
    const valueAt = await this.#partition.ask(({ events }) => events.valueAt(room, event));
    for await (const [offset, record] of this.#read(event < from ? offsets : [event, ...offsets])) {
      if (offset === valueAt || !this.#mayBeOwnText(record)) continue;
      const now = offset === event && (await currentEvent(this.#partition, room, event));
      if (now) {
        // The page may have to send it again, and cannot write these headers.
        this.edited.push(now.with({ headers: withoutReceived(now.headers) }));
        this.#editedBytes += now.sizeBytes;
      } else this.gone.add(offset);
    }
  }

  /** The erasure of an author also takes what others have written into that author's events. */
  async #ofErasure(before: number): Promise<void> {
    const { room, from } = this.#question;
    for (let after = from - 1; after < before;) {
      const range = { after, before };
      const offsets = await this.#partition.ask(({ events }) =>
        events.changes(room, range, CHANGES_MAX),
      );
      for await (const [offset, mark] of this.#read(offsets)) {
        const change = mark && changeIn(mark);
        if (mark === undefined) this.gone.add(offset);
        else if (change?.type === 'edited' && this.#mayBeOwnText(mark))
          await this.#ofEvent(change.offset);
      }
      after = offsets.at(-1) ?? before;
    }
  }

  async #ofRow(key: string, before: number): Promise<void> {
    const offsets = (await this.#versionsOf(key)).filter((offset) => offset < before);
    for await (const [offset, record] of this.#read(offsets)) {
      if (!this.#mayBeOwnText(record)) continue;
      if (record?.group === undefined) this.gone.add(offset);
      else await this.#ofCall(record);
    }
  }

  /** A call is needed as long as it has an effect: it has deleted a row, or one of its rows exists. */
  async #ofCall({ sequence }: LogRecord): Promise<void> {
    const { room, writer } = this.#question;
    const last = await this.#partition.ask(({ writes }) => writes.find(room, writer, sequence));
    if (typeof last !== 'object' || this.#seen.has(last.offset)) return;
    this.#seen.add(last.offset);
    for (let offset = last.offset; offset >= this.#partition.logStart; offset--) {
      this.cost++;
      const [record] = await this.#partition.readAll([offset]);
      if (record?.writer !== writer || record.sequence !== sequence) break;
      if (record.mark !== undefined) continue;
      if (record.value === null || (await this.#exists(record))) return;
    }
    this.gone.add(last.offset);
  }

  /** Whether the row of this version is still there, and not just its key. */
  async #exists(version: LogRecord): Promise<boolean> {
    if ((await this.#partition.row(version.room, version.key!)) === undefined) return false;
    const reuse = await this.#partition.ask((store) => lastReuseOf(store, version, ''));
    // A mutation that has deleted and made the row may have taken over its text.
    return !reuse || reuse.deletedAt < version.offset || reuse.deletedAt === reuse.offset;
  }

  /** Nobody knows who has written a record that has left the log. */
  #mayBeOwnText(record: LogRecord | undefined): boolean {
    return (
      record === undefined || (record.writer === this.#question.writer && record.value !== null)
    );
  }

  async #versionsOf(name: string): Promise<number[]> {
    const { room, from } = this.#question;
    const offsets = new Set<number>();
    await this.#partition.ask((store) =>
      store.versions(room, [name], (at) => at >= from && offsets.add(at)),
    );
    return [...offsets].sort((one, other) => one - other);
  }

  async *#read(offsets: readonly number[]): AsyncGenerator<[number, LogRecord | undefined]> {
    for (let at = 0; at < offsets.length;) {
      const some = offsets.slice(at, at + READ_RECORDS);
      const { records, count } = await this.#partition.read(this.#question.room, some);
      const byOffset = new Map(records.map((record) => [record.offset, record]));
      at += count;
      this.cost += count;
      for (const offset of some.slice(0, count)) yield [offset, byOffset.get(offset)];
    }
  }
}
