/** The updates that a room's rows contain at the moment. */
import * as Y from 'yjs';
import { applyUpdates } from './apply-updates.ts';
import { checkUpdate } from './check-update.ts';
import { bytesOf, placeOf, updateOf, type Piece } from './format.ts';
import type { Fields } from './topic.ts';

/** What a reader downloads with a row besides its fields. */
const ROW_OVERHEAD_BYTES = 64;

export interface PlacedPiece extends Piece {
  readonly key: string;
}

/** An update whose pieces are all there. */
export interface Entry {
  readonly pieces: readonly PlacedPiece[];
  readonly update: Uint8Array;
  readonly bytes: number;
  /** How many characters or items it deletes. */
  readonly deleted: number;
}

export interface Changes {
  readonly added: Entry[];
  readonly problems: string[];
  hasRemoved: boolean;
}

const larger = (one: Entry, other: Entry = one): Entry => (one.bytes > other.bytes ? one : other);

/**
 * Yjs rewrites all updates that wait for a missing one, whenever another joins them. While a merge removes its entries,
 * what the others lack is in the merged state, so the largest goes first.
 */
export function applyEntries(doc: Y.Doc, entries: readonly Entry[], origin?: unknown): void {
  if (entries.length === 0) return;
  const largest = entries.reduce((one, other) => larger(one, other));
  const ordered = [largest, ...entries.filter((entry) => entry !== largest)];
  applyUpdates(
    doc,
    ordered.map(({ update }) => update),
    origin,
  );
}

export class Entries {
  readonly complete = new Map<string, Entry>();
  readonly #rows = new Map<string, Fields>();
  /** By the id of their update, and by their name. */
  readonly #pieces = new Map<string, Map<string, PlacedPiece>>();
  /** By key, how many pieces of complete entries a row has. No merge can save the other rows. */
  readonly #usedRows = new Map<string, number>();
  /** The bytes and the deletions of the complete entries. */
  #weight = 0;
  /** Undefined while it is not known. */
  #largest: Entry | undefined;

  setRow(key: string, fields: Fields | undefined, changes: Changes): void {
    const before = this.#rows.get(key) ?? {};
    if (fields === undefined) this.#rows.delete(key);
    else this.#rows.set(key, fields);
    for (const name of Object.keys(before))
      if (fields === undefined || !Object.hasOwn(fields, name)) this.#remove(name, changes);
    for (const [name, text] of Object.entries(fields ?? {}))
      if (!Object.hasOwn(before, name)) this.#add({ key, name, text }, changes);
  }

  /** Returns the document that a new reader would get. */
  toDoc(): Y.Doc {
    const doc = new Y.Doc();
    applyEntries(doc, [...this.complete.values()]);
    return doc;
  }

  /** The size of the largest entry, which is the last merged state, and what a merge would save at most. */
  weigh(): { readonly largest: number; readonly rest: number } {
    if (this.#largest === undefined)
      for (const entry of this.complete.values()) this.#largest = larger(entry, this.#largest);
    const { bytes = 0, deleted = 0 } = this.#largest ?? {};
    return {
      largest: bytes,
      rest: this.#weight - bytes - deleted + ROW_OVERHEAD_BYTES * this.#usedRows.size,
    };
  }

  #remove(name: string, changes: Changes): void {
    const { id } = placeOf(name);
    const pieces = this.#pieces.get(id);
    if (pieces?.delete(name) && pieces.size === 0) this.#pieces.delete(id);
    if (this.#forget(id)) changes.hasRemoved = true;
  }

  #forget(id: string): boolean {
    const entry = this.complete.get(id);
    if (entry === undefined) return false;
    this.#weight -= entry.bytes + entry.deleted;
    this.#countPieces(entry, -1);
    if (entry === this.#largest) this.#largest = undefined;
    return this.complete.delete(id);
  }

  #countPieces({ pieces }: Entry, step: number): void {
    for (const { key } of pieces) {
      const count = (this.#usedRows.get(key) ?? 0) + step;
      if (count === 0) this.#usedRows.delete(key);
      else this.#usedRows.set(key, count);
    }
  }

  #add(piece: PlacedPiece, changes: Changes): void {
    const { id, count } = placeOf(piece.name);
    const known = this.#pieces.get(id) ?? new Map<string, PlacedPiece>();
    this.#pieces.set(id, known.set(piece.name, piece));
    if (known.size !== count) return;
    const pieces = [...known.values()];
    try {
      const update = updateOf(pieces);
      const deleted = checkUpdate(update);
      const entry = {
        pieces,
        update,
        deleted,
        bytes: pieces.reduce((sum, it) => sum + bytesOf(it), 0),
      };
      this.#forget(id);
      this.complete.set(id, entry);
      this.#weight += entry.bytes + deleted;
      this.#countPieces(entry, 1);
      this.#largest &&= larger(entry, this.#largest);
      changes.added.push(entry);
    } catch (error) {
      changes.problems.push(`the update ${id} is left out: ${String(error)}`);
    }
  }
}
