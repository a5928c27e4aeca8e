/** Adds updates to a room's rows, and removes them. Rows are used again, so compaction leaves few records. */
import type { Room, RoomWrite, Rows } from '@odradek/rooms';
import type { Entry, PlacedPiece } from './entries.ts';
import { DocumentError } from './errors.ts';
import {
  COPY_MARK,
  FORMAT,
  HEAD,
  OFFSET_MARK,
  REPAIR_MARK,
  ROW_BYTES,
  bytesOf,
  piecesOf,
  type Piece,
} from './format.ts';
import type { Fields, YjsTopic } from './topic.ts';

/** Writers begin at different rows, so that they seldom fill the same one. */
const FIRST_ROWS = 64;
/** A write may remove fields whose names have 1,024 characters together. */
const REMOVED_AT_ONCE = 25;

/** The row that takes the next piece if that fits, and what the row has so far. */
interface Filling {
  key: string;
  bytes: number;
}

/** What the client of rooms offers beyond its API. */
interface InternalRoom {
  /**
   * A draft is an update of a row that is written only if the page ends first. Returns the function that drops it, or
   * undefined if the client keeps no drafts.
   */
  draft(topic: YjsTopic, key: string, fields: Fields): (() => void) | undefined;
  /** An update that the server drops if the room has been deleted since that time. */
  repeat(topic: YjsTopic, key: string, fields: Fields, sinceMs: number): Promise<RoomWrite>;
}

export interface StoredRow {
  readonly offset: number;
  readonly timestampMs: number;
}

export const OVER_QUOTA = 'QuotaExceeded';

/** Rejects with `DocumentError` if the server refuses one of the writes. */
export async function accepted(writes: readonly RoomWrite[]): Promise<void> {
  for (const outcome of await Promise.all(writes.map((write) => write.settled())))
    if (outcome.state === 'refused') throw new DocumentError(outcome.errorName, outcome.reason);
}

/** The methods resolve when the writes are in the outbox. */
export class RowWriter {
  readonly id: string;
  readonly #room: Room;
  readonly #topic: YjsTopic;
  readonly #rows: Rows<Fields>;
  readonly #firstRow: number;
  /** Rows with a write that `#rows` does not show yet. */
  readonly #taken = new Set<string>();
  readonly #current: Filling = { key: '', bytes: Infinity };
  /** Drafts go on from the current row, but reserve no room, because most of them are never written. */
  #drafts: { filling: Filling; rows: Set<string>; drops: (() => void)[] } | undefined;
  #sequence = 0;
  #draftSequence = 0;

  /** `random` is a positive integer that no other writer of the document has. */
  constructor(room: Room, topic: YjsTopic, random: number) {
    [this.#room, this.#topic, this.#rows] = [room, topic, room.rows(topic)];
    this.id = `w${random.toString(36)}`;
    this.#firstRow = random % FIRST_ROWS;
  }

  add(update: Uint8Array): Promise<RoomWrite[]> {
    return this.addPieces(piecesOf(`${this.id}.${(this.#sequence++).toString(36)}`, update));
  }

  addRepair(update: Uint8Array): Promise<RoomWrite[]> {
    const id = this.id + REPAIR_MARK + (this.#sequence++).toString(36);
    return this.addPieces(piecesOf(id, update));
  }

  /** The server drops the pieces of a spare copy if the room was deleted after the time `copiedMs`. */
  addPieces(pieces: readonly Piece[], copiedMs?: number): Promise<RoomWrite[]> {
    const writes = this.#rows.get(HEAD) ? [] : [this.set(HEAD, { [FORMAT + this.id]: '' })];
    for (const piece of pieces) {
      const sinceMs = piece.name.includes(OFFSET_MARK) ? copiedMs : undefined;
      writes.push(this.#write(this.#placed(piece), sinceMs));
    }
    return Promise.all(writes);
  }

  /** Returns at once, with one write for each piece. The server drops them if the room was deleted after the record `since`. */
  addCopy(
    update: Uint8Array,
    since?: StoredRow,
  ): { pieces: PlacedPiece[]; writes: Promise<RoomWrite>[] } {
    const suffix = since === undefined ? '' : OFFSET_MARK + since.offset;
    const id = this.id + COPY_MARK + (this.#sequence++).toString(36) + suffix;
    const pieces = piecesOf(id, update).map((piece) => this.#placed(piece));
    return { pieces, writes: pieces.map((piece) => this.#write(piece, since?.timestampMs)) };
  }

  /** Has the update written if the page ends before `dropDrafts`, even if no code of the page runs any more. */
  draft(update: Uint8Array): void {
    this.#drafts ??= { filling: { ...this.#current }, rows: new Set(), drops: [] };
    const { filling, rows, drops } = this.#drafts;
    for (const piece of piecesOf(`${this.id}.-${(this.#draftSequence++).toString(36)}`, update)) {
      const key = this.#place(piece, filling, rows);
      rows.add(key);
      const room = this.#room as Room & InternalRoom;
      const drop = room.draft(this.#topic, key, { [piece.name]: piece.text });
      if (drop !== undefined) drops.push(drop);
    }
  }

  dropDrafts(): void {
    for (const drop of this.#drafts?.drops ?? []) drop();
    this.#drafts = undefined;
  }

  /** The next update begins a free row. */
  leaveRow(): void {
    this.#current.bytes = Infinity;
  }

  remove(entries: readonly Entry[]): Promise<RoomWrite[]> {
    return this.removePieces(entries.flatMap(({ pieces }) => pieces));
  }

  removePieces(pieces: readonly PlacedPiece[]): Promise<RoomWrite[]> {
    const names = new Map<string, string[]>();
    for (const { key, name } of pieces) names.set(key, [...(names.get(key) ?? []), name]);
    const writes: Promise<RoomWrite>[] = [];
    for (const [key, all] of names)
      while (all.length > 0) writes.push(this.unset(key, all.splice(0, REMOVED_AT_ONCE)));
    return Promise.all(writes);
  }

  set(key: string, fields: Partial<Fields>): Promise<RoomWrite> {
    return this.#room.update(this.#topic, key, fields);
  }

  unset(key: string, names: readonly string[]): Promise<RoomWrite> {
    return this.set(key, Object.fromEntries(names.map((name) => [name, undefined])));
  }

  #placed(piece: Piece): PlacedPiece {
    const key = this.#place(piece, this.#current);
    this.#taken.add(key);
    return { ...piece, key };
  }

  #write({ key, name, text }: PlacedPiece, sinceMs?: number): Promise<RoomWrite> {
    const fields = { [name]: text };
    const room = this.#room as Room & InternalRoom;
    const write =
      sinceMs === undefined
        ? this.set(key, fields)
        : room.repeat(this.#topic, key, fields, sinceMs);
    return write.finally(() => this.#taken.delete(key));
  }

  /** Returns the key of the row for the piece, and counts the piece in `filling`. */
  #place(piece: Piece, filling: Filling, avoided?: ReadonlySet<string>): string {
    if (filling.bytes + bytesOf(piece) > ROW_BYTES) {
      filling.key = this.#freeRow(avoided);
      filling.bytes = 0;
    }
    filling.bytes += bytesOf(piece);
    return filling.key;
  }

  #freeRow(avoided?: ReadonlySet<string>): string {
    for (let row = this.#firstRow; ; row++) {
      const key = String(row);
      if (!this.#taken.has(key) && !avoided?.has(key) && !this.#rows.get(key)) return key;
    }
  }
}
