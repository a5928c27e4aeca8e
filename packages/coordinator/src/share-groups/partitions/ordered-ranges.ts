/**
 * A sorted list of non-overlapping offset ranges. It is stored as many short arrays (pieces), so an insertion or a
 * removal shifts only a few elements and stays fast even with hundreds of thousands of ranges.
 */
export interface OffsetRange {
  readonly first: number;
  readonly last: number;
}

/** A piece that grows longer is divided. */
const PIECE_LENGTH_MAX = 128;

/** A caller may change the offsets of a stored range in place, as long as the order of the ranges stays the same. */
export class OrderedRanges<Range extends OffsetRange> {
  /** No piece is empty. */
  readonly #pieces: Range[][] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get first(): Range | undefined {
    return this.#pieces[0]?.[0];
  }

  get last(): Range | undefined {
    return this.#pieces.at(-1)?.at(-1);
  }

  /** The range that contains the offset. If there is none, the next one after it. */
  at(offset: number): Range | undefined {
    const piece = this.#pieces[this.#pieceAt(offset)];
    return piece?.[indexIn(piece, offset)];
  }

  add(range: Range): void {
    this.#size += 1;
    const n = Math.min(this.#pieceAt(range.first), Math.max(this.#pieces.length - 1, 0));
    const piece = (this.#pieces[n] ??= []);
    const index = indexIn(piece, range.first);
    if (index === piece.length) piece.push(range);
    else piece.splice(index, 0, range);
    if (piece.length > PIECE_LENGTH_MAX)
      this.#pieces.splice(n + 1, 0, piece.splice(piece.length >>> 1));
  }

  remove(range: Range): void {
    const n = this.#pieceAt(range.first);
    const piece = this.#pieces[n];
    const index = piece === undefined ? -1 : indexIn(piece, range.first);
    if (piece?.[index] !== range)
      throw new Error(`the range ${range.first} to ${range.last} is not in the list`);
    this.#size -= 1;
    if (piece.length === 1) this.#pieces.splice(n, 1);
    else if (index === 0) piece.shift();
    else piece.splice(index, 1);
  }

  /** The index of the first piece with a range that ends at the offset or after it. */
  #pieceAt(offset: number): number {
    const pieces = this.#pieces;
    let low = 0;
    let high = pieces.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const piece = pieces[middle]!;
      if (piece[piece.length - 1]!.last >= offset) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}

/** The index of the first range that ends at the offset or after it. */
const indexIn = (piece: readonly OffsetRange[], offset: number): number => {
  let low = 0;
  let high = piece.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (piece[middle]!.last >= offset) high = middle;
    else low = middle + 1;
  }
  return low;
};
