/**
 * The web console shows the records of several partitions in one list. This module divides that list into pieces, so
 * that the console can jump to any row without reading the earlier pieces.
 *
 * The pieces are computed from offsets alone. Each piece holds the same fraction of every partition, for example the
 * first tenth of each.
 */
import type { OffsetRange } from '@odradek/client';

/**
 * An offset for each partition, in the order of `partitions`. For example, a cut can have the offsets of the first
 * records after 12:00. No piece contains records from both sides of a cut. So the list never mixes the records before
 * 12:00 with later ones.
 */
export type Cut = readonly number[];

interface Section {
  readonly from: readonly number[];
  readonly until: readonly number[];
  readonly firstPiece: number;
  readonly pieces: number;
  readonly firstRow: number;
  readonly rows: number;
}

/**
 * A part of the list. Each piece contains the same fraction of every partition.
 *
 * The records of a piece are sorted by time. If the partitions grow evenly, the whole list is sorted by time. Otherwise
 * neighbouring pieces can overlap in time.
 */
export interface Piece {
  readonly firstRow: number;
  readonly rows: number;
  /** Without empty ranges. */
  readonly ranges: readonly OffsetRange[];
}

const PIECE_ROWS = 200;

export class ReadingOrder {
  readonly rows: number;
  readonly pieces: number;
  readonly partitions: readonly number[];
  readonly #sections: readonly Section[];

  /** `cuts` go from the starts of the logs to their ends. No offset of a cut is lower than in the previous cut. */
  constructor(partitions: readonly number[], cuts: readonly Cut[], pieceRows = PIECE_ROWS) {
    this.partitions = partitions;
    const sections: Section[] = [];
    let firstRow = 0;
    let firstPiece = 0;
    for (let index = 1; index < cuts.length; index += 1) {
      const from = cuts[index - 1]!;
      const until = cuts[index]!;
      const rows = until.reduce((sum, offset, at) => sum + offset - from[at]!, 0);
      if (rows === 0) continue;
      const pieces = Math.ceil(rows / pieceRows);
      sections.push({ from, until, firstPiece, pieces, firstRow, rows });
      firstRow += rows;
      firstPiece += pieces;
    }
    this.rows = firstRow;
    this.pieces = firstPiece;
    this.#sections = sections;
  }

  /** Returns the number of the piece that contains the row. */
  pieceAt(row: number): number {
    const section = this.#sections.findLast((each) => each.firstRow <= row);
    if (section === undefined) return 0;
    const within = row - section.firstRow;
    // Rounding moves the border of a piece by less than one row for each partition. So this first estimate is close.
    let at = Math.min(section.pieces - 1, Math.floor((within * section.pieces) / section.rows));
    while (at > 0 && rowsBefore(section, at) > within) at -= 1;
    while (at < section.pieces - 1 && rowsBefore(section, at + 1) <= within) at += 1;
    return section.firstPiece + at;
  }

  piece(number: number): Piece {
    const section = this.#sections.findLast((each) => each.firstPiece <= number);
    if (section === undefined) return { firstRow: 0, rows: 0, ranges: [] };
    const at = number - section.firstPiece;
    const firstRow = rowsBefore(section, at);
    return {
      firstRow: section.firstRow + firstRow,
      rows: rowsBefore(section, at + 1) - firstRow,
      ranges: this.partitions
        .map((partition, index) => ({
          partition,
          from: border(section, index, at),
          until: border(section, index, at + 1),
        }))
        .filter(({ from, until }) => until > from),
    };
  }
}

/** Returns the offset at which a piece starts in a partition. */
const border = ({ from, until, pieces }: Section, index: number, piece: number): number =>
  from[index]! + Math.floor(((until[index]! - from[index]!) * piece) / pieces);

const rowsBefore = (section: Section, piece: number): number =>
  section.from.reduce((sum, offset, index) => sum + border(section, index, piece) - offset, 0);
