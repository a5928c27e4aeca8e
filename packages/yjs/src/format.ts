/** How a document is stored in rows: format 1 (docs/internals/yjs.md). */
import { base64ToBytes, bytesToBase64 } from '@odradek/protocol/sasl';

/** The row whose fields name the format. No user can remove them. */
export const HEAD = 'head';
export const FORMAT = 'format-1.';
/** The row in which writers ask for the turn to merge. */
export const CLAIMS = 'claims';
/** It is in the names of what only repeats other updates, as a merged state or a spare copy does, and in the claim of a copy. */
export const COPY_MARK = '.+';
/** It begins with `COPY_MARK`, and is in the name of a repair: lost text of others, which a reader has written again. */
export const REPAIR_MARK = '.+~';
/** In the name of a spare copy, it comes before an offset at which the room had the document. */
export const OFFSET_MARK = '@';

/** The server writes and sends a whole row for each change, so short updates share a row only up to this size. */
export const ROW_BYTES = 512;
const PIECE_CHARACTERS = 12_000;

/** A field with an update, or with a part of it. */
export interface Piece {
  readonly name: string;
  readonly text: string;
}

export const isOfCopy = (name: string): boolean => name.includes(COPY_MARK);

export const isOfRepair = (name: string): boolean => name.includes(REPAIR_MARK);

export const bytesOf = ({ name, text }: Piece): number =>
  name.length + text.length + '"":"",'.length;

/** A single piece is named `ID`, and one of several `ID:INDEX:COUNT`. */
export function piecesOf(id: string, update: Uint8Array): Piece[] {
  const text = bytesToBase64(update);
  const count = Math.ceil(text.length / PIECE_CHARACTERS);
  return Array.from({ length: count }, (_, index) => ({
    name: count === 1 ? id : `${id}:${index}:${count}`,
    text: text.slice(index * PIECE_CHARACTERS, (index + 1) * PIECE_CHARACTERS),
  }));
}

export function placeOf(name: string): { id: string; index: number; count: number } {
  const [id = '', index = 0, count = 1] = name.split(':');
  return { id, index: Number(index), count: Number(count) };
}

/** Throws if the pieces are not Base64. */
export function updateOf(pieces: readonly Piece[]): Uint8Array {
  const ordered = pieces.toSorted((a, b) => placeOf(a.name).index - placeOf(b.name).index);
  const update = base64ToBytes(ordered.map(({ text }) => text).join(''));
  if (update === undefined) throw new SyntaxError('it is not Base64');
  return update;
}
