/**
 * The entries of whole index keys with long texts. An engine needs short keys, so these form a tree of *pieces*. A piece
 * leads to the next pieces of all keys that begin with it. Only the last piece of a key is shorter than `PIECE_LENGTH`.
 */
import type { IndexRange } from '../../queries/ranges.ts';
import type { BufferedTable } from '../table/buffered-table.ts';
import { integersCodec } from '../table/codecs.ts';
import { keyAfter, numberKey, textIn, textKey } from '../table/keys.ts';
import type { Header } from './layout.ts';

/** Stored entries depend on this number. */
const PIECE_LENGTH = 2048;
const ROOT = 0;

/** A last piece has where the row's key begins in the index key. Any other has the id under which the next pieces lie. */
const PIECE = integersCodec<[number]>(1);

const keyOf = (tree: string, id: number, piece: string): string =>
  tree + numberKey(id) + textKey(piece);

interface Level {
  /** The pieces that lead to it. */
  readonly front: string;
  /** The rest of each bound, if the bound begins with `front`. */
  readonly from: string | undefined;
  readonly to: string | undefined;
  readonly ofId: string;
  readonly pieces: Iterator<readonly [key: string, value: [number]]>;
}

/** Each method takes the prefix of a tree's keys. */
export class PieceTrees {
  readonly #table: BufferedTable;
  readonly #header: Header;

  constructor(table: BufferedTable, header: Header) {
    this.#table = table;
    this.#header = header;
  }

  put(tree: string, indexKey: string, keyAt: number): void {
    let id = ROOT;
    let at = 0;
    for (; at + PIECE_LENGTH <= indexKey.length; at += PIECE_LENGTH) {
      const key = keyOf(tree, id, indexKey.slice(at, at + PIECE_LENGTH));
      const known = this.#table.get(key, PIECE);
      id = known?.[0] ?? this.#newId();
      if (known === undefined) this.#table.put(key, [id], PIECE);
    }
    this.#table.put(keyOf(tree, id, indexKey.slice(at)), [keyAt], PIECE);
  }

  /** It leaves no piece that only this key has had. The key need not exist. */
  delete(tree: string, indexKey: string): void {
    const path: [key: string, id: number][] = [];
    let id = ROOT;
    let at = 0;
    for (; at + PIECE_LENGTH <= indexKey.length; at += PIECE_LENGTH) {
      const key = keyOf(tree, id, indexKey.slice(at, at + PIECE_LENGTH));
      const known = this.#table.get(key, PIECE);
      if (known === undefined) return;
      id = known[0];
      path.push([key, id]);
    }
    this.#table.delete(keyOf(tree, id, indexKey.slice(at)));
    for (const [key, below] of path.toReversed()) {
      if (this.#table.hasKeysUnder(tree + numberKey(below))) return;
      this.#table.delete(key);
    }
  }

  /** `onRead` gets the length of each piece that it reads. */
  *within(
    tree: string,
    range: IndexRange,
    isBackward: boolean,
    onRead: (length: number) => void,
  ): Generator<readonly [indexKey: string, keyAt: number]> {
    const open = (id: number, front: string, from?: string, to?: string): Level => {
      const ofId = tree + numberKey(id);
      const keys = {
        from: keyOf(tree, id, from?.slice(0, PIECE_LENGTH) ?? ''),
        to:
          to === undefined ? `${ofId}\ud7ff` : keyAfter(keyOf(tree, id, to.slice(0, PIECE_LENGTH))),
        isBackward,
      };
      return { front, from, to, ofId, pieces: this.#table.entries(keys, PIECE, 2) };
    };
    const levels = [open(ROOT, '', ...range)];
    for (let level; (level = levels.at(-1));) {
      const { front, from, to, ofId, pieces } = level;
      const next = pieces.next();
      if (next.done) {
        levels.pop();
        continue;
      }
      const [key, [number]] = next.value;
      const piece = textIn(key.slice(ofId.length));
      const restOf = (bound: string | undefined): string | undefined =>
        bound?.startsWith(piece) ? bound.slice(PIECE_LENGTH) : undefined;
      onRead(piece.length);
      if (piece.length === PIECE_LENGTH)
        levels.push(open(number, front + piece, restOf(from), restOf(to)));
      else if (piece !== to) yield [front + piece, number];
    }
  }

  #newId(): number {
    this.#header.lastPieceId = (this.#header.lastPieceId ?? ROOT) + 1;
    return this.#header.lastPieceId;
  }
}
